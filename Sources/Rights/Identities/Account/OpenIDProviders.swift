internal import Encodings
package import Policies

/// An OpenID Connect provider that is trusted to authenticate callers.
package struct OpenIDProvider: Hashable, Sendable {
    package let arn: String
    /// The provider's URL without `https://`.
    package let url: String
    /// The accepted token audiences.
    package let clientIDs: [String]
    /// SHA-1 hashes of certificates, in hexadecimal.
    package let thumbprints: [String]
    /// The public keys that verify the provider's tokens (RFC 7517); nil until an operator has registered them.
    package let keySet: String?
    package let createdAt: Int64
    package let tags: [IAMTag]
}

/// OpenID Connect providers (iam-api.md section 8). Creating a provider fetches nothing from it, so it has only the
/// thumbprints that the caller supplies.
extension AccountIdentities {
    package mutating func createOpenIDProvider(
        _ url: String, clientIDs: [String] = [], thumbprints: [String] = [], tags: [IAMTag] = [], at now: Int64
    ) throws(IdentityFailure) -> OpenIDProvider {
        // AWS sends this error without a message.
        guard !url.asciiLowercased.hasPrefix("http://") else { throw IdentityFailure(.invalidInput, nil) }
        guard let issuer = Issuer(url: url) else {
            throw IdentityFailure(.validationError, "Invalid Open ID Connect Provider URL")
        }
        try checkThumbprints(thumbprints)
        let tags = try Self.mergedTags(tags, of: OpenIDProviderRecord.self)
        guard openIDProviders[SortKey(issuer.name)] == nil else {
            throw .alreadyExists("Provider with url \(url) already exists.")
        }
        try Quota.openIDProviders.check(openIDProviders.count + 1)
        let record = OpenIDProviderRecord(
            url: issuer.name, createdAt: now, clientIDs: try Self.addingClientIDs(clientIDs, to: []),
            thumbprints: thumbprints,
            tags: tags,
            hasTrailingSlash: issuer.hasTrailingSlash ? true : nil)
        put(record)
        return provider(record)
    }

    package func openIDProvider(_ arn: String) throws(IdentityFailure) -> OpenIDProvider {
        provider(try findProvider(arn))
    }

    /// Returns the account's provider for a token's issuer, if there is one.
    package func openIDProvider(ofIssuer url: String) -> OpenIDProvider? {
        Issuer(url: url).flatMap { openIDProviders[id: $0.name] }.map { provider($0) }
    }

    package var issuers: [Issuer] { openIDProviders.all.compactMap { Issuer(provider: $0.url) } }

    package var allOpenIDProviders: [OpenIDProvider] { openIDProviders.all.map { provider($0) } }

    package mutating func setThumbprints(_ thumbprints: [String], ofOpenIDProvider arn: String) throws(IdentityFailure)
    {
        var record = try findProvider(arn)
        try checkThumbprints(thumbprints)
        record.thumbprints = thumbprints
        put(record)
    }

    /// - Parameter keySet: A key set that the caller has validated. It replaces all previous keys.
    package mutating func setKeySet(_ keySet: String, ofOpenIDProvider arn: String) throws(IdentityFailure) {
        let provider = try findProvider(arn)
        put(ProviderKeysRecord(url: provider.url, createdAt: provider.createdAt, keySet: keySet))
    }

    /// Succeeds even if the provider has no key set.
    package mutating func removeKeySet(ofOpenIDProvider arn: String) throws(IdentityFailure) {
        if let keys = providerKeys[try findProvider(arn).sortKey] { remove(keys) }
    }

    /// Succeeds even if the client ID is already registered.
    package mutating func addClientID(_ clientID: String, toOpenIDProvider arn: String) throws(IdentityFailure) {
        var record = try findProvider(arn)
        record.clientIDs = try Self.addingClientIDs([clientID], to: record.clientIDs)
        put(record)
    }

    /// Succeeds even if the client ID is not registered.
    package mutating func removeClientID(_ clientID: String, fromOpenIDProvider arn: String) throws(IdentityFailure) {
        var record = try findProvider(arn)
        record.clientIDs.removeAll { $0 == clientID }
        put(record)
    }

    package mutating func deleteOpenIDProvider(_ arn: String) throws(IdentityFailure) {
        let record = try findProvider(arn) { .notFound("OpenId connect Provider \($0) cannot be found.") }
        remove(record)
        if let keys = providerKeys[record.sortKey] { remove(keys) }
    }

    /// Finds a provider by its ARN, with or without a trailing slash.
    ///
    /// - Parameter notFoundError: Builds the error for an unknown ARN, for which AWS has two different messages.
    func findProvider(
        _ arn: String,
        notFoundError: (String) -> IdentityFailure = { .notFound("OpenIDConnect Provider not found for arn \($0)") }
    ) throws(IdentityFailure) -> OpenIDProviderRecord {
        guard ARN(arn) != nil else { throw .unreadableARN }
        guard arn.hasPrefix(providerARN("")) else { throw notFoundError(arn) }
        let name = String(arn.dropFirst(providerARN("").count))
        guard
            let record = openIDProviders[id: name]
                ?? (name.hasSuffix("/") ? openIDProviders[id: String(name.dropLast())] : nil)
        else {
            throw notFoundError(arn)
        }
        return record
    }

    /// Returns a provider's ARN as stored, so that adding or dropping a trailing slash cannot bypass a Deny.
    ///
    /// - Returns: Nil if no such provider exists.
    func canonicalARN(provider arn: String) -> String? { (try? findProvider(arn)).map { provider($0).arn } }

    private func provider(_ record: OpenIDProviderRecord) -> OpenIDProvider {
        let keys = providerKeys[record.sortKey]
        let url = record.hasTrailingSlash == true ? record.url + "/" : record.url
        return OpenIDProvider(
            arn: providerARN(url), url: url, clientIDs: record.clientIDs, thumbprints: record.thumbprints,
            keySet: keys?.createdAt == record.createdAt ? keys?.keySet : nil, createdAt: record.createdAt,
            tags: record.tags)
    }

    private func providerARN(_ url: String) -> String { "arn:\(partition):iam::\(account):oidc-provider/\(url)" }

    private static func addingClientIDs(_ new: [String], to old: [String]) throws(IdentityFailure) -> [String] {
        var clientIDs = old
        for clientID in new where !clientIDs.contains(clientID) { clientIDs.append(clientID) }
        try Quota.clientIDsPerProvider.check(clientIDs.count)
        return clientIDs
    }

    private func checkThumbprints(_ thumbprints: [String]) throws(IdentityFailure) {
        // Five thumbprints are allowed, despite the wording of AWS's message.
        guard thumbprints.count <= Quota.thumbprintsMax else {
            throw IdentityFailure(.invalidInput, "Thumbprint list must contain fewer than 5 entries.")
        }
    }
}
