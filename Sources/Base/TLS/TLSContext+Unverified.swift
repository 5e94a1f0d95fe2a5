internal import COpenSSL

extension TLSContext {
    /// Creates a client that accepts any server. It is only for downloading a CA certificate, which the caller then
    /// checks against a fingerprint. Nothing confidential may be sent with it.
    package static func unverifiedClient() throws(TLSError) -> TLSContext {
        let context = try apiClient(trusting: nil)
        SSL_CTX_set_cert_verify_callback(context.pointer, { _, _ in 1 }, nil)
        return context
    }
}
