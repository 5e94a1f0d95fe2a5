package import Policies

/// Somebody whose word about callers is taken: an OpenID Connect provider.
package struct OpenIDProvider: Hashable, Sendable {
    package let arn: String
    /// Without `https://`.
    package let url: String
    /// Audiences that tokens may be for.
    package let clientIDs: [String]
    /// SHA-1 of certificates, in hexadecimal digits.
    package let thumbprints: [String]
    /// The public keys that its tokens are signed with (RFC 7517); nil until an operator has registered them.
    package let keySet: String?
    package let createdAt: Int64
    package let tags: [Tag]
}

/// OpenID Connect providers (iam-api.md section 8). Nothing is fetched from them when they are made: who does not name a thumbprint has none.
extension AccountIdentities {
    package mutating func createOpenIDProvider(
        _ url: String, clientIDs: [String] = [], thumbprints: [String] = [], tags: [Tag] = [], at now: Int64
    ) throws(IdentityFailure) -> OpenIDProvider {
        // AWS sends no sentence with this one.
        guard !url.foldingCase.hasPrefix("http://") else { throw IdentityFailure(.invalidInput, nil) }
        guard let issuer = Issuer(url: url) else { throw IdentityFailure(.validationError, "Invalid Open ID Connect Provider URL") }
        try checkThumbprints(thumbprints)
        let tags = try Self.merged(tags, of: OpenIDProviderRecord.self)
        guard openIDProviders[Place(issuer.name)] == nil else { throw .taken("Provider with url \(url) already exists.") }
        try Quota.openIDProviders.admit(openIDProviders.count + 1)
        let record = OpenIDProviderRecord(
            url: issuer.name, createdAt: now, clientIDs: try Self.adding(clientIDs, to: []), thumbprints: thumbprints, tags: tags,
            hasTrailingSlash: issuer.hasTrailingSlash ? true : nil)
        put(record)
        return provider(record)
    }

    package func openIDProvider(_ arn: String) throws(IdentityFailure) -> OpenIDProvider { provider(try findProvider(arn)) }

    /// The one whose tokens name that issuer, if the account has it.
    package func openIDProvider(ofIssuer url: String) -> OpenIDProvider? {
        Issuer(url: url).flatMap { openIDProviders[id: $0.name] }.map { provider($0) }
    }

    package var issuers: [Issuer] { openIDProviders.all.compactMap { Issuer(provider: $0.url) } }

    package var allOpenIDProviders: [OpenIDProvider] { openIDProviders.all.map { provider($0) } }

    package mutating func setThumbprints(_ thumbprints: [String], ofOpenIDProvider arn: String) throws(IdentityFailure) {
        var record = try findProvider(arn)
        try checkThumbprints(thumbprints)
        record.thumbprints = thumbprints
        put(record)
    }

    /// - Parameter keySet: What the caller has found to be one; the former keys are worth nothing any more.
    package mutating func setKeySet(_ keySet: String, ofOpenIDProvider arn: String) throws(IdentityFailure) {
        let provider = try findProvider(arn)
        put(ProviderKeysRecord(url: provider.url, createdAt: provider.createdAt, keySet: keySet))
    }

    /// Succeeds for a provider without one, too.
    package mutating func removeKeySet(ofOpenIDProvider arn: String) throws(IdentityFailure) {
        if let keys = providerKeys[try findProvider(arn).place] { remove(keys) }
    }

    /// Succeeds for one that is there, too.
    package mutating func addClientID(_ clientID: String, toOpenIDProvider arn: String) throws(IdentityFailure) {
        var record = try findProvider(arn)
        record.clientIDs = try Self.adding([clientID], to: record.clientIDs)
        put(record)
    }

    /// Succeeds for one that is not there, too.
    package mutating func removeClientID(_ clientID: String, fromOpenIDProvider arn: String) throws(IdentityFailure) {
        var record = try findProvider(arn)
        record.clientIDs.removeAll { $0 == clientID }
        put(record)
    }

    package mutating func deleteOpenIDProvider(_ arn: String) throws(IdentityFailure) {
        let record = try findProvider(arn) { .missing("OpenId connect Provider \($0) cannot be found.") }
        remove(record)
        if let keys = providerKeys[record.place] { remove(keys) }
    }

    /// Finds a provider by its ARN with or without a trailing slash.
    ///
    /// - Parameter missing: AWS has two sentences for a provider that does not exist.
    func findProvider(
        _ arn: String, missing: (String) -> IdentityFailure = { .missing("OpenIDConnect Provider not found for arn \($0)") }
    ) throws(IdentityFailure) -> OpenIDProviderRecord {
        guard arn.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false).count == 6 else { throw .unreadableARN }
        guard arn.hasPrefix(providerARN("")) else { throw missing(arn) }
        let name = String(arn.dropFirst(providerARN("").count))
        guard let record = openIDProviders[id: name] ?? (name.hasSuffix("/") ? openIDProviders[id: String(name.dropLast())] : nil) else {
            throw missing(arn)
        }
        return record
    }

    /// The ARN of a provider as the provider itself has it, so that the other spelling does not get around a Deny.
    ///
    /// - Returns: Nil for what is not the ARN of one that is there.
    func spelled(provider arn: String) -> String? { (try? findProvider(arn)).map { provider($0).arn } }

    private func provider(_ record: OpenIDProviderRecord) -> OpenIDProvider {
        let keys = providerKeys[record.place]
        let url = record.hasTrailingSlash == true ? record.url + "/" : record.url
        return OpenIDProvider(
            arn: providerARN(url), url: url, clientIDs: record.clientIDs, thumbprints: record.thumbprints,
            keySet: keys?.createdAt == record.createdAt ? keys?.keySet : nil, createdAt: record.createdAt, tags: record.tags)
    }

    private func providerARN(_ url: String) -> String { "arn:\(partition):iam::\(account):oidc-provider/\(url)" }

    private static func adding(_ new: [String], to old: [String]) throws(IdentityFailure) -> [String] {
        var clientIDs = old
        for clientID in new where !clientIDs.contains(clientID) { clientIDs.append(clientID) }
        try Quota.clientIDsPerProvider.admit(clientIDs.count)
        return clientIDs
    }

    private func checkThumbprints(_ thumbprints: [String]) throws(IdentityFailure) {
        // Five are allowed, whatever the sentence says.
        guard thumbprints.count <= Quota.thumbprintsMax else {
            throw IdentityFailure(.invalidInput, "Thumbprint list must contain fewer than 5 entries.")
        }
    }
}
