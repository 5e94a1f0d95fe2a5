internal import Crypto
package import HTTPServer
package import Keyring
internal import NIOCore
package import State
internal import Synchronization

/// Applies a ``CARotation`` toward clients: updates `tls/ca.pem`, reissues the API certificate, and closes old
/// connections. Thread-safe.
package final class ClientTrust: Sendable {
    /// The API's listener.
    package struct Listener: Sendable {
        let server: HTTPServer
        /// Nil if the operator supplies the certificate.
        let certificate: ServedCertificate?
        /// Issues a certificate from the signing CA, for use by new connections.
        let reissue: @Sendable () throws -> Void

        package init(
            server: HTTPServer, certificate: ServedCertificate?,
            reissue: @escaping @Sendable () throws -> Void
        ) {
            self.server = server
            self.certificate = certificate
            self.reissue = reissue
        }
    }

    /// How long a connection that uses the old certificate may stay idle before its last request.
    private static let idleGrace = TimeAmount.seconds(3)

    private let listener = Mutex<Listener?>(nil)

    package init() {}

    package func setListener(_ listener: Listener) { self.listener.withLock { $0 = listener } }

    /// Updates the trust bundle, the certificate and the connections to match `record`.
    ///
    /// - Returns: False if the node does not serve clients yet.
    package func apply(_ record: ClusterRecord, in directory: DataDirectory, keyring: Keyring) async throws -> Bool {
        guard let listener = listener.withLock({ $0 }) else { return false }
        try directory.writeCAFile(of: record, keyring: keyring)
        guard let certificate = listener.certificate else { return true }
        if !certificate.isIssued(by: try Certificate(pem: record.authorityPEM)) { try listener.reissue() }
        if record.rotation?.phase == .dropping { await listener.server.retireConnections(idleGrace: Self.idleGrace) }
        return true
    }
}
