package import Access
internal import Logging
internal import State
internal import Synchronization

/// A provider's documents, fetched and validated.
struct FetchedProviderDocuments: Sendable {
    /// Nil if the rule specifies the key set URL directly.
    let discovery: DiscoveryDocument?
    let keys: JSONWebKeySet

    /// - Throws: If a fetch fails or the set has no usable key, so that a broken provider cannot replace working keys.
    init(by rule: ProviderRule) async throws(ProviderFailure) {
        let client = ProviderClient(rule: rule)
        let configuredKeysURL = rule.keysURL
        discovery =
            configuredKeysURL == nil
            ? try DiscoveryDocument(try await client.document(at: rule.discoveryURL), of: rule) : nil
        let keysURL = configuredKeysURL ?? discovery?.keysURL ?? ""
        let text = try await client.document(at: keysURL)
        do throws(JSONWebKeySetError) { keys = try JSONWebKeySet(text) } catch {
            throw ProviderFailure(.badAnswer, "\(keysURL): \(error)")
        }
    }

    var published: PublishedDocuments { PublishedDocuments(discovery: discovery?.text, keySet: keys.json) }
}

extension IdentityProviders {
    /// Fetches immediately and stores the result. It is not rate-limited, so only operator requests may call it.
    package func refresh(_ issuer: String) async throws(ProviderFailure) -> (
        discovery: DiscoveryDocument?, keys: JSONWebKeySet
    ) {
        let fetched = try await fetch(issuer, through: handle, recordsAttempt: true)
        return (fetched.discovery, fetched.keys)
    }

    /// - Parameter recordsAttempt: Whether to also store a failure, or the time of a fetch that found no change. False
    ///   for unauthenticated callers, so that they cannot cause these writes.
    @discardableResult
    func fetch(_ issuer: String, through state: StateHandle, recordsAttempt: Bool) async throws(ProviderFailure)
        -> FetchedProviderDocuments
    {
        // If the record changes during a fetch, it is unknown which result is newer. Retry, since the next fetch is
        // newer than both.
        for _ in 0..<3 {
            do { try await state.catchUpUnlessStalled() } catch { throw .unavailable(error) }
            let (name, recordBeforeFetch) = try record(of: issuer)
            let rule = try rule(of: issuer)
            let fetched: FetchedProviderDocuments
            do { fetched = try await FetchedProviderDocuments(by: rule) } catch {
                guard !Task.isCancelled else { throw error }
                fetchCounts.withLock { $0.failed += 1 }
                logger.warning(
                    "the keys of a provider cannot be fetched",
                    metadata: ["issuer": "\(rule.issuer)", "error": "\(error)"])
                if recordsAttempt, recordBeforeFetch.failure != error.description {
                    // Error ignored: the caller gets the provider's error, and the next attempt stores it.
                    _ = try? await state.proposeAndWait(
                        Command(
                            ProviderCommand.recordAttempt(
                                name, basis: recordBeforeFetch.revision, failure: error.description)))
                }
                throw error
            }
            fetchCounts.withLock { $0.succeeded += 1 }
            let hasChanged = fetched.published != recordBeforeFetch.published
            guard hasChanged || recordsAttempt else { return fetched }
            let command: ProviderCommand =
                hasChanged
                ? .storeDocuments(name, basis: recordBeforeFetch.revision, fetched.published)
                : .recordAttempt(name, basis: recordBeforeFetch.revision, failure: nil)
            do {
                if try await state.proposeAndWait(Command(command)) == .done { return fetched }
            } catch { throw .unavailable(error) }
            if try record(of: issuer).record.published == fetched.published { return fetched }
        }
        throw ProviderFailure(.busy, "the keys of \(issuer) changed during each of three fetches; try again")
    }
}
