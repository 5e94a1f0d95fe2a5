internal import COpenSSL
internal import Glibc

/// Diagnoses an OpenSSL whose configuration Conclave cannot use.
package enum OpenSSLLibrary {
    /// A sentence that says why no command can use OpenSSL, or nil if clients can.
    package static var clientProblem: String? {
        defer { ErrorQueue.clear() }
        guard RAND_status() != 1 else { return nil }
        return isFIPSMode
            ? "OpenSSL is in FIPS mode, but its FIPS provider does not load; \(providerAdvice)"
            : "OpenSSL has no random generator; \(providerAdvice)"
    }

    /// A sentence that says why a node's keys cannot be used, or nil if they can.
    package static var nodeProblem: String? {
        if let clientProblem { return clientProblem }
        guard let algorithm = missingNodeAlgorithm else { return nil }
        if isFIPSMode {
            return "OpenSSL is in FIPS mode, which a node does not support, since its keys use \(algorithm); "
                + "run nodes and their commands without FIPS mode"
        }
        return "OpenSSL does not provide \(algorithm), which a node needs; \(providerAdvice)"
    }

    /// Prints the problem as a command's error and exits, unless it is nil. For callers that cannot continue or throw,
    /// since a trap prints nothing in an optimized build.
    package static func exit(on problem: String?) {
        guard let problem else { return }
        let line = "Error: \(problem)\n"
        _ = write(STDERR_FILENO, line, line.utf8.count)
        _exit(1)
    }

    private static let providerAdvice = "check the providers in openssl.cnf with 'openssl list -providers'"

    package static var isFIPSMode: Bool { EVP_default_properties_is_fips_enabled(nil) == 1 }

    private static var missingNodeAlgorithm: String? {
        let exchange = EVP_KEYEXCH_fetch(nil, "X25519", nil)
        let cipher = EVP_CIPHER_fetch(nil, "AES-256-GCM", nil)
        let derivation = EVP_KDF_fetch(nil, "HKDF", nil)
        defer {
            EVP_KEYEXCH_free(exchange)
            EVP_CIPHER_free(cipher)
            EVP_KDF_free(derivation)
            ErrorQueue.clear()
        }
        return [("X25519", exchange), ("AES-256-GCM", cipher), ("HKDF", derivation)].first { $0.1 == nil }?.0
    }
}
