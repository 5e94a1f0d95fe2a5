package import Access
internal import Synchronization

/// Fetches a token issuer's signing keys when the operator has not configured them. Thread-safe.
///
/// The kernel never contacts identity providers. A capability does, and it calls ``setSource(_:)`` once it has started,
/// which is after the node's ``ClusterMember`` starts.
package final class IssuerKeyFetcher: Sendable {
    /// Returns the keys of the token's issuer, fetching them first if the token's key is not among them. Its errors are
    /// messages for the operator.
    package typealias Source = @Sendable (WebIdentityToken) async throws -> JSONWebKeySet

    private struct NoSource: Error, CustomStringConvertible {
        let description = "this node cannot fetch keys yet; try again in a moment"
    }

    private let source = Mutex<Source?>(nil)

    package init() {}

    package func setSource(_ source: @escaping Source) { self.source.withLock { $0 = source } }

    package func keys(for token: WebIdentityToken) async throws -> JSONWebKeySet {
        guard let source = source.withLock({ $0 }) else { throw NoSource() }
        return try await source(token)
    }
}
