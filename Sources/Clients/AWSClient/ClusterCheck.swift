internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import JSON
internal import NIOCore
internal import Synchronization

/// Makes sure that an endpoint is Conclave before it gets a value or a change. AWS's settings are often meant for another
/// server, such as an emulator or an S3 store, whose certificate the client trusts too. Thread-safe.
///
/// A server is Conclave if it offers a cluster's CAs. That request needs no credentials and no quorum. It guards against
/// mistakes; TLS guards against attackers.
final class ClusterCheck: Sendable {
    /// The setting that named each endpoint that has yet to pass, by URL.
    private let pendingOrigins: Mutex<[String: String]>

    /// - Parameter endpoints: The endpoints to check. Any other passes without a request.
    init(_ endpoints: [ServiceEndpoints] = []) {
        let origins = endpoints.flatMap { list in list.nodes.map { ($0.url, list.origin) } }
        pendingOrigins = Mutex(Dictionary(origins) { first, _ in first })
    }

    /// Asks the endpoint, unless it has passed before. The call that follows reuses the connection.
    ///
    /// - Throws: ``ClientFailure``, which is retryable if the server did not say what it is.
    func require(_ endpoint: APIEndpoint, through failover: Failover, timeout: TimeAmount) async throws(ClientFailure) {
        guard let origin = pendingOrigins.withLock({ $0[endpoint.url] }) else { return }
        let server = "\(endpoint.url) (\(origin))"
        func unconfirmed(_ reason: String) -> ClientFailure {
            ClientFailure("\(server) is unavailable, or is not a Conclave cluster: \(reason)", isRetryable: true)
        }
        let response: ClientResponse
        do throws(ClientFailure) {
            response = try await failover.send(toServer: endpoint, isIdempotent: true, timeout: timeout) {
                connection async throws(ClientFailure) in try await connection.requestCAs()
            }
        } catch {
            // The caller must not take this response for that of its own request.
            throw error.busy.map { unconfirmed("status \($0.response.status)") } ?? error
        }
        guard response.offeredCAs.isEmpty else {
            pendingOrigins.withLock { $0[endpoint.url] = nil }
            return
        }
        // That is the answer of a node that does not have its cluster's data yet.
        if response.status == 200, response.body.withUnsafeBytes({ $0.elementsEqual("{}".utf8) }) {
            throw unconfirmed("it offers no CA")
        }
        throw ClientFailure(
            "\(server) is not a Conclave cluster; \(ClientSettings.otherServerAdvice). "
                + "If it is a cluster's proxy, let it pass on GET \(HTTPSConnection.caPath)")
    }
}

extension ClientSettings {
    static let otherServerAdvice =
        "correct or unset that setting, or run 'conclave login URL' and give --profile \(ClientSettingsSource.fallbackProfileName)"
}
