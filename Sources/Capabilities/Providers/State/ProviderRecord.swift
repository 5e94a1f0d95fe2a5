internal import Access
internal import ByteCodec
internal import LMDB
internal import State

/// The documents that a provider has published, as they are stored.
struct PublishedDocuments: Equatable, Sendable {
    /// The discovery document as JSON; nil if the rule skips discovery.
    var discovery: String?
    /// The key set in the form of ``JSONWebKeySet/json``.
    var keySet: String
}

/// The fetch state and keys of an allowed issuer. It is stored apart from the ``ProviderRule``, because verifying a
/// token does not need the rule's CA certificates. Neither row is replicated to other regions.
struct ProviderRecord: Equatable, Sendable {
    /// `issuer` and `refreshSeconds` are copies of the rule's values.
    var issuer: String
    var refreshSeconds: Int64
    /// The log index at which the rule or ``published`` last changed.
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

extension ProviderRule: StateRow {
    static let table = TableDescription.cluster
    static let prefix = Array("provider-rule/".utf8)

    /// - Parameter name: The issuer's ``canonicalName(of:)``.
    static func key(_ name: String) -> RowKey<Self> { makeKey { $0 += name.utf8 } }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        let textMax = Self.textByteCountMax
        let ruleFormat: UInt8 = try reader.number()
        guard ruleFormat == format || ruleFormat == managedRuleFormat else { throw .unknownValue }
        self.init(
            issuer: try reader.issuer(), hosts: try reader.texts(max: Self.hostCountMax, bytesMax: textMax),
            authorities: try reader.optionalText(max: Self.caByteCountMax),
            tokenFile: try reader.optionalText(max: textMax), keysURL: try reader.optionalText(max: textMax),
            refreshSeconds: try reader.number(), isImplied: try reader.flag(),
            managedBy: ruleFormat == format ? nil : try reader.managedBy())
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(managedBy == nil ? format : managedRuleFormat)
        bytes.write(issuer)
        bytes.write(list: hosts)
        for text in [authorities, tokenFile, keysURL] { bytes.write(optional: text) }
        bytes.write(refreshSeconds)
        bytes.write(isImplied)
        if let managedBy { bytes.write(list: managedBy) }
    }
}

extension ProviderRecord: StateRow {
    static let table = TableDescription.cluster
    static let prefix = Array("provider-keys/".utf8)

    /// - Parameter name: The issuer's ``ProviderRule/canonicalName(of:)``.
    static func key(_ name: String) -> RowKey<Self> { makeKey { $0 += name.utf8 } }

    /// Returns all records, sorted by name.
    static func list(in store: StateStore) throws -> [(name: String, record: ProviderRecord)] {
        var records: [(name: String, record: ProviderRecord)] = []
        try store.environment.read { txn in
            try store.scan(all, in: txn) { key, record in
                records.append((String(decoding: key.suffix, as: UTF8.self), record))
                return .continue
            }
        }
        return records
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(format)
        self.init(
            issuer: try reader.issuer(), refreshSeconds: try reader.number(), revision: try reader.number(),
            published: try reader.read(), fetchedAt: try reader.read(), failure: try reader.providerFailure())
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(format)
        bytes.write(issuer)
        bytes.write(refreshSeconds)
        bytes.write(revision)
        bytes.write(published)
        bytes.write(fetchedAt)
        bytes.write(optional: failure)
    }
}

extension PublishedDocuments: ByteCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        discovery = try reader.optionalText(max: DiscoveryDocument.byteCountMax)
        keySet = try reader.text(max: JSONWebKeySet.byteCountMax)
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(optional: discovery)
        bytes.write(keySet)
    }
}

extension ByteReader {
    mutating func issuer() throws(DecodingFailure) -> String { try text(max: ProviderRule.issuerByteCountMax) }

    mutating func providerFailure() throws(DecodingFailure) -> String? {
        try optionalText(max: 4 * ProviderFailure.characterCountMax)
    }
}
