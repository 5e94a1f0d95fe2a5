internal import Access
internal import Synchronization

/// Fetches a token issuer's signing keys when the operator has not configured them. Thread-safe.
///
/// Pods can ask to join before the Providers capability, which calls issuers, has started. The source is set then.
final class IssuerKeyFetcher: Sendable {
    /// Returns the keys of the token's issuer, fetching them first if the token's key is not among them. Its errors are
    /// messages for the operator.
    typealias Source = @Sendable (WebIdentityToken) async throws -> JSONWebKeySet

    private struct NoSource: Error, CustomStringConvertible {
        let description = "this node cannot fetch keys yet; try again in a moment"
    }

    private let source = Mutex<Source?>(nil)

    init() {}

    func setSource(_ source: @escaping Source) { self.source.withLock { $0 = source } }

    func keys(for token: WebIdentityToken) async throws -> JSONWebKeySet {
        guard let source = source.withLock({ $0 }) else { throw NoSource() }
        return try await source(token)
    }
}
