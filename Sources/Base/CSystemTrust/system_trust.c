#include "CSystemTrust.h"

#include <stddef.h>
#include <unistd.h>

static const char *const ca_bundles[] = {
    "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Alpine, Arch, distroless
    "/etc/pki/tls/certs/ca-bundle.crt",                   // RHEL 9, Amazon Linux
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora, RHEL 10
    "/etc/ssl/ca-bundle.pem",                             // SUSE
    "/etc/ssl/cert.pem",                                  // Alpine without the package ca-certificates
};

const char *system_ca_file(void) {
    for (size_t i = 0; i < sizeof ca_bundles / sizeof *ca_bundles; i++) {
        if (access(ca_bundles[i], F_OK) == 0) return ca_bundles[i];
    }
    return ca_bundles[0];
}
