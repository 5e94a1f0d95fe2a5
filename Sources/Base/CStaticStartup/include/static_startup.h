/// Keeps a statically linked executable independent of the system's shared libraries and of the distribution that
/// built it. Linking this module is enough: it has nothing to call.
#ifndef CSTATICSTARTUP_H
#define CSTATICSTARTUP_H

/// Replaces OpenSSL's `X509_get_default_cert_file` through the linker's `--wrap`, since the compiled-in path exists
/// only on Debian. Returns the first CA bundle that exists. `SSL_CERT_FILE` still overrides it.
const char *__wrap_X509_get_default_cert_file(void);

/// Replaces the Swift runtime's search for its backtrace tool, which aborts where /proc is not mounted. Finds nothing.
char *__wrap_swift_copyAuxiliaryExecutablePath(const char *name);

/// Keeps libdispatch from monitoring its worker threads where /proc is not mounted, since its monitor would crash.
void __wrap__dispatch_workq_worker_register(void *queue);

#endif
