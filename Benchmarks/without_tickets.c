/* Makes each connection of wrk that of a new process, which has no TLS session to resume. Built by measure/fleet_turn.py and loaded with LD_PRELOAD. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stddef.h>

/* wrk calls this between two connections, and it keeps the session (SSL_clear(3)). */
int SSL_clear(void *ssl) {
    static int (*next)(void *), (*set_session)(void *, void *);
    if (!next) {
        set_session = (int (*)(void *, void *))dlsym(RTLD_NEXT, "SSL_set_session");
        next = (int (*)(void *))dlsym(RTLD_NEXT, "SSL_clear");
    }
    return set_session(ssl, NULL) && next(ssl);
}
