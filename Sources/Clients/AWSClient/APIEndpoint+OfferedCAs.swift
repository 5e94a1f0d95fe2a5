package import Crypto
internal import Encodings
package import HTTPClient
internal import JSON
internal import NIOCore
package import TLS

extension APIEndpoint {
    /// Downloads a cluster's own CAs, without credentials. Returns none from a server that is no cluster.
    package func offeredCAs(context: TLSContext) async throws(ClientFailure) -> [Certificate] {
        try await requestCAs(context: context).offeredCAs
    }

    /// Like ``offeredCAs(context:)``, but returns the PEM text with its comments.
    package func offeredCABundle(context: TLSContext) async throws(ClientFailure) -> String? {
        try await requestCAs(context: context).offeredCABundle
    }

    /// Whether the server offers the CA with this SHA-256 fingerprint, but has a certificate that none of its cluster's
    /// CAs verifies, as a proxy has. False if it does not answer.
    package func hasCertificateOfOtherCA(than fingerprint: String) async -> Bool {
        guard let cas = try? await offeredCAs(context: .unverifiedClient()),
            cas.contains(where: { $0.sha256.hex == fingerprint })
        else { return false }
        do throws(ClientFailure) {
            try await HTTPSConnection.open(self, tls: ClientTLS(caPEM: cas.map(\.pem).joined())).close()
            return false
        } catch { return error.certificateError != nil }
    }

    private func requestCAs(context: TLSContext) async throws(ClientFailure) -> ClientResponse {
        let connection = try await HTTPSConnection.open(
            self, dialing: address.host, context: context, responseTimeout: .seconds(20), responseByteCountMax: 65_536)
        defer { Task { await connection.close() } }
        let response = try await connection.requestCAs()
        guard response.status < 500, !response.isThrottled else {
            throw ClientFailure(unavailable: self, refusal: "status \(response.status)")
        }
        return response
    }
}

extension HTTPSConnection {
    static let caPath = "/v1/sign-in/ca"

    func requestCAs() async throws(ClientFailure) -> ClientResponse {
        try await get(Self.caPath, headers: [("host", endpoint.hostHeader)])
    }
}

/// The response to ``HTTPSConnection/requestCAs()``.
extension ClientResponse {
    fileprivate var offeredCABundle: String? { SecretsAnswer(self).json?["certificates"]?.text }
    var offeredCAs: [Certificate] { offeredCABundle.flatMap { try? Certificate.bundle(pem: $0) } ?? [] }
}
