internal import API
package import Access
package import Logging
package import State
internal import Synchronization

/// A node's access to the identity providers that the operator has allowed: their keys, their documents, and calls to
/// them. Thread-safe.
///
/// Tokens are verified with the keys in the replicated state, so verification contacts a provider only for a key that
/// the cluster does not have.
package final class IdentityProviders: Component {
    let handle: StateHandle
    let logger: Logger
    /// Returns the issuers whose fetched keys other capabilities use.
    let issuersInUse: @Sendable () throws -> [String]
    let fetchCounts = Mutex((succeeded: 0, failed: 0))
    private let fetchLimiter = FetchRateLimiter()
    private let callLimiter = Mutex(ProviderCallLimiter())
    /// Parsed key sets by issuer name. They are cached because unauthenticated requests use them.
    private let keySets = Mutex<[String: JSONWebKeySet]>([:])

    package init(handle: StateHandle, logger: Logger, issuersInUse: @escaping @Sendable () throws -> [String] = { [] })
    {
        self.issuersInUse = issuersInUse
        self.handle = handle
        self.logger = logger
    }

    package func everySecond() {}

    /// Whether the operator has allowed the issuer in this region.
    package func allows(_ issuer: String) throws -> Bool {
        try ProviderRule.canonicalName(of: issuer).flatMap { try handle.store.get(ProviderRecord.key($0)) } != nil
    }

    // MARK: Keys

    /// Returns the keys to verify a token with, if no fetch is needed. It does not block.
    ///
    /// - Returns: Nil if ``keys(for:)`` must fetch from the provider.
    package func storedKeys(for token: WebIdentityToken) throws(ProviderFailure) -> JSONWebKeySet? {
        try storedKeys(of: token.issuer).flatMap { token.mayHaveNewerKey(than: $0) ? nil : $0 }
    }

    /// Returns the keys of the token's issuer. If the token's key is not among them, it waits for a fetch; the key may
    /// still be missing afterwards.
    package func keys(for token: WebIdentityToken) async throws(ProviderFailure) -> JSONWebKeySet {
        if let keys = try storedKeys(for: token) { return keys }
        do { try await fetchRateLimited(token.issuer) } catch {
            // Another node may have fetched the keys in the meantime.
            guard let keys = try storedKeys(for: token) else { throw error }
            return keys
        }
        guard let keys = try storedKeys(of: token.issuer) else { throw .notAllowed(issuer: token.issuer) }
        return keys
    }

    /// Verifies that `issuer`, exactly as spelled, signed the token for one of the audiences.
    ///
    /// - Throws: If the issuer's keys cannot be obtained.
    package func verify(
        _ token: WebIdentityToken, of issuer: String, audiences: [String]
    ) async throws(ProviderFailure) -> Result<WebIdentity, WebIdentityFailure> {
        guard token.issuer == issuer else { return .failure(.invalid) }
        let keys = try await keys(for: token)
        do throws(WebIdentityFailure) { return .success(try token.verify(by: keys, audiences: audiences)) } catch {
            return .failure(error)
        }
    }

    private func storedKeys(of issuer: String) throws(ProviderFailure) -> JSONWebKeySet? {
        let (name, record) = try record(of: issuer)
        guard let text = record.published?.keySet else { return nil }
        if let cachedKeys = keySets.withLock({ $0[name] }), cachedKeys.json == text { return cachedKeys }
        let keys = try? JSONWebKeySet(text)
        keySets.withLock { $0[name] = keys }
        return keys
    }

    // MARK: Endpoints

    /// Returns the most recently fetched discovery document. It waits for a fetch only if there is none yet.
    package func discovery(of issuer: String) async throws(ProviderFailure) -> DiscoveryDocument {
        let rule = try rule(of: issuer)
        if rule.keysURL == nil, try record(of: issuer).record.published?.discovery == nil {
            try await fetchRateLimited(issuer)
        }
        guard let text = try record(of: issuer).record.published?.discovery else {
            throw .skipsDiscovery(issuer: issuer)
        }
        return try DiscoveryDocument(text, of: rule)
    }

    /// Checks the URLs that `endpoints` selects from the stored discovery document against the issuer's allowlist.
    /// Skips absent URLs, and passes if no document is stored yet. Throws if the issuer does not use discovery. It
    /// makes no connection.
    package func checkEndpoints(of issuer: String, _ endpoints: (DiscoveryDocument) -> [String?])
        throws(ProviderFailure)
    {
        let rule = try rule(of: issuer)
        guard rule.keysURL == nil else { throw .skipsDiscovery(issuer: issuer) }
        guard let text = try record(of: issuer).record.published?.discovery else { return }
        for case let url? in endpoints(try DiscoveryDocument(text, of: rule)) { _ = try rule.requireAllowed(url) }
    }

    /// Throws unless nodes may call the URL for this issuer. It makes no connection.
    package func checkEndpoint(_ url: String, of issuer: String) throws(ProviderFailure) {
        _ = try rule(of: issuer).requireAllowed(url)
    }

    /// Calls a provider endpoint: POST if there is a form, and otherwise GET.
    ///
    /// - Parameter authorization: The value of the `Authorization` header.
    package func call(
        _ url: String, of issuer: String, authorization: String? = nil, form: [(name: String, value: String)]? = nil
    ) async throws(ProviderFailure) -> ProviderResponse {
        let client = ProviderClient(rule: try rule(of: issuer))
        guard callLimiter.withLock({ $0.begin(at: .now) }) else {
            throw ProviderFailure(
                .busy, "this node is making too many calls to identity providers; try again in a moment")
        }
        defer { callLimiter.withLock { $0.end() } }
        return try await client.send(to: url, authorization: authorization, form: form)
    }

    // MARK: Fetching and stored state

    private func fetchRateLimited(_ issuer: String) async throws(ProviderFailure) {
        try await fetchLimiter.runOrJoin(for: try record(of: issuer).name) { () async throws(ProviderFailure) in
            try await self.fetch(issuer, through: self.handle, recordsAttempt: false)
        }
    }

    func rule(of issuer: String) throws(ProviderFailure) -> ProviderRule {
        do {
            guard let name = ProviderRule.canonicalName(of: issuer),
                let rule = try handle.store.get(ProviderRule.key(name))
            else {
                throw ProviderFailure.notAllowed(issuer: issuer)
            }
            return rule
        } catch { throw .unavailable(error) }
    }

    func record(of issuer: String) throws(ProviderFailure) -> (name: String, record: ProviderRecord) {
        do {
            guard let name = ProviderRule.canonicalName(of: issuer),
                let record = try handle.store.get(ProviderRecord.key(name))
            else {
                throw ProviderFailure.notAllowed(issuer: issuer)
            }
            return (name, record)
        } catch { throw .unavailable(error) }
    }
}
