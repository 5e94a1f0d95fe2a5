internal import COpenSSL
package import Crypto

/// A listener protocol for callers from outside the cluster. Their certificates are verified against only the CAs given
/// here, and a caller with such a certificate can use no other protocol.
package struct ExternalPeerProtocol: Sendable {
    /// The ALPN protocol name.
    package var name: String
    /// Returns the currently trusted CAs; if there are none, all callers are rejected. Called during each handshake on
    /// the connection's event loop, so it must not block.
    package var caCertificates: @Sendable () -> [Certificate]

    package init(name: String, caCertificates: @escaping @Sendable () -> [Certificate]) {
        self.name = name
        self.caCertificates = caCertificates
    }
}

extension ExternalPeerProtocol {
    /// Makes this connection require a client certificate issued by one of the CAs. Call before the certificate is
    /// requested.
    ///
    /// - Returns: Whether the configuration succeeded.
    func requireClientCertificate(_ ssl: OpaquePointer) -> Bool {
        guard let store = X509_STORE_new() else { return false }
        defer { X509_STORE_free(store) }
        for certificate in caCertificates() {
            guard X509_STORE_add_cert(store, certificate.pointer) == 1 else { return false }
        }
        guard shim_set_verify_store(ssl, store) == 1 else { return false }
        SSL_set_verify(ssl, certificateRequired, verifyPeer)
        return true
    }
}

extension TLSContext {
    /// Creates a client session that accepts any server allowed by this context's CA and its own acceptance rule,
    /// without checking a name. Only for a context from
    /// ``peer(credential:trusting:applicationProtocol:openProtocols:guests:accepts:)``.
    package func makeSessionToAnyPeer() throws(TLSError) -> TLSSession {
        precondition(isProtocolRequired, "a server of the API is known by its name")
        let session = try TLSSession(context: self)
        SSL_set_connect_state(session.ssl)
        return session
    }
}
