/*
 * Disables TLS session resumption in wrk, so each connection looks like a new process. Built by measure/fleet_turn.py
 * and loaded with LD_PRELOAD.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stddef.h>

/* wrk calls SSL_clear(3) between connections, which would keep the session. This wrapper drops the session first. */
int SSL_clear(void *ssl) {
    static int (*next)(void *), (*set_session)(void *, void *);
    if (!next) {
        set_session = (int (*)(void *, void *))dlsym(RTLD_NEXT, "SSL_set_session");
        next = (int (*)(void *))dlsym(RTLD_NEXT, "SSL_clear");
    }
    return set_session(ssl, NULL) && next(ssl);
}
