package import Crypto
internal import Encodings
package import HTTPClient
internal import JSON
internal import NIOCore
package import TLS

extension APIEndpoint {
    /// Downloads a cluster's own CAs, without credentials. Returns none from a server that is no cluster.
    package func offeredCAs(context: TLSContext) async throws(ClientFailure) -> [Certificate] {
        try await offeredCABundle(context: context).flatMap { try? Certificate.bundle(pem: $0) } ?? []
    }

    /// Like ``offeredCAs(context:)``, but returns the PEM text with its comments.
    package func offeredCABundle(context: TLSContext) async throws(ClientFailure) -> String? {
        let connection = try await HTTPSConnection.open(
            self, dialing: address.host, context: context, responseTimeout: .seconds(20), responseByteCountMax: 65_536)
        defer { Task { await connection.close() } }
        let response = try await connection.get("/v1/sign-in/ca", headers: [("host", hostHeader)])
        guard response.status < 500, !response.isThrottled else {
            throw ClientFailure(unavailable: self, refusal: "status \(response.status)")
        }
        return SecretsAnswer(response).json?["certificates"]?.text
    }
}
