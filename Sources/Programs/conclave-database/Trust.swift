import Glibc

/// The certificate authorities that the runner trusts.
enum Trust {
    /// The runner sets this variable only for its `--trust-file`.
    static let explicitFile: String? = getenv("SSL_CERT_FILE").map { String(cString: $0) }
    static let file: String = explicitFile ?? "/etc/ssl/certs/ca-certificates.crt"

    /// What to do about a failed TLS connection, safest first.
    static let advice: String = """
        Start the runner with the server's CA, or its self-signed certificate, as --trust-file. If the certificate \
        does not name the host, also set "ssl": "verify-ca". As a last resort, "ssl": false turns TLS off
        """
}
