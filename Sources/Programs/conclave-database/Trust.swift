import Glibc

/// The certificate authorities that the runner trusts.
enum Trust {
    /// The runner sets this variable only for its `--trust-file`.
    static let explicitFile: String? = getenv("SSL_CERT_FILE").map { String(cString: $0) }
    static let file: String = explicitFile ?? "/etc/ssl/certs/ca-certificates.crt"
}
