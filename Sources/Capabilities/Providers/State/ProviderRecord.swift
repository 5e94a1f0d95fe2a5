internal import Access
internal import ByteCodec
internal import State

/// The documents that a provider has published, as they are stored.
struct PublishedDocuments: Equatable, Sendable {
    /// The discovery document as JSON; nil if the rule skips discovery.
    var discovery: String?
    /// The key set in the form of ``JSONWebKeySet/json``.
    var keySet: String
}

/// The fetch state and keys of an allowed issuer. It is stored apart from the ``ProviderRule``, because verifying a
/// token does not need the rule's CA certificates.
struct ProviderRecord: Equatable, Sendable {
    /// `issuer` and `refreshSeconds` are copies of the rule's values.
    var issuer: String
    var refreshSeconds: Int64
    /// The log index at which the rule or ``publishedDocuments`` last changed.
    var revision: UInt64
    /// The last fetched documents; nil until a fetch has succeeded. They never expire, so a provider outage does not
    /// block tokens.
    var published: PublishedDocuments?
    var fetchedAt: Timestamp?
    /// Why the last attempt by the leader or the operator failed; nil if it succeeded.
    var failure: String?
}

private let format: UInt8 = 1
/// The format of a rule that ends with ``ProviderRule/managedBy``, from feature level 10 on.
private let managedRuleFormat: UInt8 = 2

extension ByteWriter {
    mutating func write(_ rule: ProviderRule) {
        write(rule.managedBy == nil ? format : managedRuleFormat)
        write(rule.issuer)
        write(list: rule.hosts) { $0.write($1) }
        for text in [rule.authorities, rule.tokenFile, rule.keysURL] { write(optional: text) { $0.write($1) } }
        write(rule.refreshSeconds)
        write(rule.isImplied)
        if let files = rule.managedBy { write(managedBy: files) }
    }

    mutating func write(_ published: PublishedDocuments) {
        write(optional: published.discovery) { $0.write($1) }
        write(published.keySet)
    }

    mutating func write(_ record: ProviderRecord) {
        write(format)
        write(record.issuer)
        write(record.refreshSeconds)
        write(record.revision)
        write(optional: record.published) { $0.write($1) }
        write(optional: record.fetchedAt) { $0.write($1) }
        write(optional: record.failure) { $0.write($1) }
    }
}

extension ByteReader {
    mutating func issuer() throws(DecodingFailure) -> String { try text(max: ProviderRule.issuerByteCountMax) }

    mutating func providerFailure() throws(DecodingFailure) -> String? {
        try optionalText(max: 4 * ProviderFailure.characterCountMax)
    }

    mutating func providerRule() throws(DecodingFailure) -> ProviderRule {
        let textMax = ProviderRule.textByteCountMax
        let ruleFormat: UInt8 = try number()
        guard ruleFormat == format || ruleFormat == managedRuleFormat else { throw .unknownValue }
        return ProviderRule(
            issuer: try issuer(),
            hosts: try list(max: ProviderRule.hostCountMax) { reader throws(DecodingFailure) in
                try reader.text(max: textMax)
            },
            authorities: try optionalText(max: ProviderRule.caByteCountMax),
            tokenFile: try optionalText(max: textMax),
            keysURL: try optionalText(max: textMax), refreshSeconds: try number(), isImplied: try flag(),
            managedBy: ruleFormat == format ? nil : try managedBy())
    }

    mutating func publishedDocuments() throws(DecodingFailure) -> PublishedDocuments {
        PublishedDocuments(
            discovery: try optionalText(max: DiscoveryDocument.byteCountMax),
            keySet: try text(max: JSONWebKeySet.byteCountMax))
    }

    mutating func providerRecord() throws(DecodingFailure) -> ProviderRecord {
        try expect(format)
        return ProviderRecord(
            issuer: try issuer(), refreshSeconds: try number(), revision: try number(),
            published: try optional { reader throws(DecodingFailure) in try reader.publishedDocuments() },
            fetchedAt: try optional { reader throws(DecodingFailure) in try reader.timestamp() },
            failure: try providerFailure())
    }
}
