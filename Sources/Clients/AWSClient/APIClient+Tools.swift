package import HTTPClient
internal import Synchronization

extension APIClient {
    /// Returns a working node and credentials that it accepts, for a program that can neither fail over nor renew them.
    ///
    /// - Throws: Also if the server is not Conclave, since the settings may be left over from an emulator of AWS.
    package func findNodeAndCredentials() async throws -> (node: APIEndpoint, credentials: AccessCredentials) {
        let credentials = Mutex(
            try await RetryPolicy.credentials.run { () async throws(ClientFailure) in try await fetchCredentials() })
        let client = signing(
            with: { credentials.withLock { $0 } }, onSessionReplaced: { new in credentials.withLock { $0 = new } })
        _ = try await client.callerARN(as: String.self, requiringCluster: true)
        return (currentEndpoint(for: "sts"), credentials.withLock { $0 })
    }
}
