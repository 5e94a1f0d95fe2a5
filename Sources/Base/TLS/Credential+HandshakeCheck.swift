internal import COpenSSL
package import Crypto

extension Credential {
    /// More flights than a client sends in any handshake.
    private static let flightsMax = 5

    /// Runs one in-memory handshake. A key that fits none of our signature schemes still yields a valid context, but
    /// then fails every handshake.
    package func checkHandshake() throws(CredentialError) {
        _ = try parsed()
        do throws(TLSError) {
            let server = try TLSContext.api(credential: self).makeServerSession()
            let client = try TLSContext.apiClient(trusting: certificatePEM).makeClientSession(to: .host("localhost"))
            // Whether the certificate is trustworthy is for the real clients to decide.
            SSL_set_verify(client.ssl, SSL_VERIFY_NONE, nil)
            for _ in 0..<Self.flightsMax {
                let isClientDone = try client.handshake()
                if let ciphertext = client.takeCiphertext() { server.feed(ciphertext) }
                if try server.handshake() && isClientDone { return }
                if let ciphertext = server.takeCiphertext() { client.feed(ciphertext) }
            }
            throw TLSError(code: .handshakeFailed, reason: "the handshake does not end")
        } catch {
            throw CredentialError(
                part: .both, reason: "no client can agree on a connection with them (\(error.reason))")
        }
    }
}
