#include "static_startup.h"

#include <CSystemTrust.h>
#include <nss.h>
#include <openssl/crypto.h>
#include <unistd.h>

// Declared in the Swift runtime's RuntimeStubs.h.
void _swift_stdlib_overrideUnsafeArgvArgc(char **arguments, int count);

const char *__wrap_X509_get_default_cert_file(void) { return system_ca_file(); }

char *__wrap_swift_copyAuxiliaryExecutablePath(const char *name) {
    (void)name;
    return NULL;
}

void __real__dispatch_workq_worker_register(void *queue);

void __wrap__dispatch_workq_worker_register(void *queue) {
    if (access("/proc/self/stat", F_OK) == 0) __real__dispatch_workq_worker_register(queue);
}

// glibc passes the arguments of `main` to constructors.
__attribute__((constructor)) static void start(int count, char **arguments) {
    // The Swift runtime would read the arguments from /proc, which a chroot may lack.
    _swift_stdlib_overrideUnsafeArgvArgc(arguments, count);

    // Only these name services are built into glibc. For any other in nsswitch.conf, it would load the system's module
    // and with it a second libc, which crashes unless the versions match.
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("group", "files");

    // openssl.cnf is written for the system's OpenSSL, and may load providers and engines, which are shared libraries.
    // Freeing OpenSSL's tables at exit would only take time.
    OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, NULL);
}
