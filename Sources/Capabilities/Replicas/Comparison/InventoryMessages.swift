internal import ByteCodec
internal import Crypto
internal import Secrets
internal import State

/// One page of a region's inventory, as keyed digests.
///
/// No digest depends on a secret value, since the asking cluster may be a mere copy, which could test guesses.
struct InventoryRequest: Equatable {
    struct Row: Equatable {
        var key: [UInt8]
        var digest: Digest
        /// The row's access keys, of which the response names the revoked ones.
        var accessKeyIDs: [String] = []
        var account: AccountID
        /// Set for an item in a resume.
        var resource: ReplicatedResource?
        /// Whether the item may never have arrived. Its absence then counts only if the region has seen it deleted.
        var isUnconfirmed = false
    }

    var purpose: ComparisonPurpose
    var section: InventorySection
    /// Random for each comparison, so that digests cannot be matched across comparisons.
    var digestKey: [UInt8]
    /// The page covers the keys after `start`, up to and including `end`. Nil is the table's edge.
    var start: [UInt8]?
    var end: [UInt8]?
    var rows: [Row] = []
    /// For a rejoin. The response omits the identities of an account that descend from this version.
    var accountVersions: [AccountID: AccountVersion] = [:]
}

/// The rows of a page that differ in the responding region. Their attributes are digests.
struct InventoryResponse: Equatable {
    struct Row: Equatable {
        var key: [UInt8]
        var row: InventoryRow
        var revokedKeyIDs: [String] = []
        /// Set for a row of an account, if known. For a rejoin, it is the last version that the region has received.
        var accountVersion: AccountVersion?
        /// For a resume: whether the listed item is gone, and another one has its name.
        var isOtherItem = false
        /// For a resume: set for a replica of the asking region.
        var keyName: ReplicaKeyName?
    }

    /// The response stops after the row that exceeds this, well below the limit of a frame.
    static let byteCountMax = 400 << 10

    /// The last key that was compared, which may precede the request's end.
    var end: [UInt8]?
    var rows: [Row] = []
}

extension InventoryEntry {
    /// Covers what must be equal in both regions.
    func digest(key: HMACKey) -> Digest {
        var common = summary
        common.name = ""
        common.history = []
        // Each region stores versions in the order of their arrival.
        common.liveVersions.sort { $0.id.utf8.lexicographicallyPrecedes($1.id.utf8) }
        var bytes = [UInt8](capacity: 512)
        bytes.write(primary)
        bytes.write(common)
        return key.authenticate(bytes.span.bytes)
    }

    func withDigestedAttributes(key: HMACKey) -> Self {
        var entry = self
        entry.summary.attributes = summary.attributes.mapValues { key.authenticate($0.span.bytes).bytes }
        return entry
    }
}

// MARK: Coding

extension InventoryRequest {
    static let digestKeyByteCount = 32

    func encode() -> [UInt8] {
        var bytes = [purpose.rawValue, section.rawValue] + digestKey
        for key in [start, end] { bytes.write(optional: key) { $0.write(field: $1) } }
        bytes.write(list: rows) { $1.write(to: &$0) }
        bytes.write(list: accountVersions.sorted { $0.key < $1.key }) {
            $0.write($1.key)
            $0.write($1.value)
        }
        return bytes
    }

    static func read(from reader: inout ByteReader) throws(DecodingFailure) -> Self {
        var request = Self(
            purpose: try reader.enumCase(), section: try reader.enumCase(),
            digestKey: try reader.bytes(digestKeyByteCount), start: try reader.flag() ? try reader.rowKey() : nil,
            end: try reader.flag() ? try reader.rowKey() : nil,
            rows: try reader.list(max: Inventory.pageRowCountMax) { reader throws(DecodingFailure) in
                Row(
                    key: try reader.rowKey(), digest: try reader.digest(), accessKeyIDs: try reader.keyIDs(),
                    account: try reader.account(), resource: try reader.optionalResource(),
                    isUnconfirmed: try reader.flag())
            })
        for _ in 0..<(try reader.count(max: Inventory.pageRowCountMax)) {
            let account = try reader.account()
            request.accountVersions[account] = try reader.read(AccountVersion.self)
        }
        return request
    }
}

extension InventoryRequest.Row {
    func write(to bytes: inout [UInt8]) {
        bytes.write(field: key)
        bytes.write(digest)
        bytes.write(list: accessKeyIDs) { $0.write($1) }
        bytes.write(account)
        bytes.write(optionalResource: resource)
        bytes.write(isUnconfirmed)
    }
}

extension InventoryResponse {
    func encode() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.write(optional: end) { $0.write(field: $1) }
        bytes.write(list: rows) { $1.write(to: &$0) }
        return bytes
    }

    static func read(from reader: inout ByteReader) throws(DecodingFailure) -> Self {
        Self(
            end: try reader.flag() ? try reader.rowKey() : nil,
            rows: try reader.list(max: 2 * Inventory.pageRowCountMax) { reader throws(DecodingFailure) in
                Row(
                    key: try reader.rowKey(), row: try reader.inventoryRow(), revokedKeyIDs: try reader.keyIDs(),
                    accountVersion: try reader.read(),
                    isOtherItem: try reader.flag(),
                    keyName: try reader.flag() ? try reader.replicaKeyName() : nil)
            })
    }
}

extension InventoryResponse.Row {
    func write(to bytes: inout [UInt8]) {
        bytes.write(field: key)
        switch row {
        case .absent: bytes.write(UInt8(0))
        case .unshared: bytes.write(UInt8(1))
        case .shared(let entry):
            bytes.write(UInt8(2))
            bytes.write(entry.summary)
            bytes.write(entry.account)
            bytes.write(entry.primary)
            bytes.write(optionalResource: entry.resource)
            bytes.write(entry.isStandalone)
            bytes.write(optional: entry.position) { $0.write($1) }
        }
        bytes.write(list: revokedKeyIDs) { $0.write($1) }
        bytes.write(accountVersion)
        bytes.write(isOtherItem)
        bytes.write(optional: keyName) {
            $0.write(optional: $1.name) { $0.write($1) }
            $0.write($1.isRuleReplica)
        }
    }
}

extension [UInt8] {
    fileprivate mutating func write(_ summary: RowSummary) {
        for text in [summary.type, summary.name, summary.uniqueID] { write(text) }
        write(list: summary.attributes.sorted { $0.key < $1.key }) {
            $0.write($1.key)
            $0.write(field: $1.value)
        }
        for versions in [summary.liveVersions, summary.history] {
            write(list: versions) {
                $0.write($1.id)
                $0.write($1.createdAt)
            }
        }
        write(list: summary.accessKeys.sorted { $0.key < $1.key }) {
            $0.write($1.key)
            $0.write($1.value)
        }
    }
}

extension ByteReader {
    /// LMDB's limit.
    private static let rowKeyBytesMax = 511
    /// These keep one difference small enough for a log entry.
    private static let wordBytesMax = 256
    private static let subjectBytesMax = 8_192
    private static let memberCountMax = 32

    fileprivate mutating func rowKey() throws(DecodingFailure) -> [UInt8] {
        let key = try field(max: Self.rowKeyBytesMax)
        guard !key.isEmpty else { throw .unknownValue }
        return key
    }

    fileprivate mutating func keyIDs() throws(DecodingFailure) -> [String] {
        try list(max: Self.memberCountMax) { reader throws(DecodingFailure) in
            try reader.text(max: Inventory.accessKeyIDBytesMax)
        }
    }

    fileprivate mutating func replicaKeyName() throws(DecodingFailure) -> ReplicaKeyName {
        ReplicaKeyName(name: try optionalText(max: StateLimits.kmsKeyIDBytesMax), isRuleReplica: try flag())
    }

    fileprivate mutating func inventoryRow() throws(DecodingFailure) -> InventoryRow {
        switch try number(UInt8.self) {
        case 0: .absent
        case 1: .unshared
        case 2:
            .shared(
                InventoryEntry(
                    summary: try rowSummary(), account: try account(), primary: try regionName(),
                    resource: try optionalResource(), isStandalone: try flag(),
                    position: try flag() ? try timelinePosition() : nil))
        default: throw .unknownValue
        }
    }

    private mutating func rowSummary() throws(DecodingFailure) -> RowSummary {
        var summary = RowSummary(
            type: try text(max: Self.wordBytesMax), name: try text(max: Self.subjectBytesMax),
            uniqueID: try text(max: Self.wordBytesMax))
        for _ in 0..<(try count(max: Self.memberCountMax)) {
            let name = try text(max: Self.wordBytesMax)
            summary.attributes[name] = try field(max: Digest.byteCount)
        }
        summary.liveVersions = try versionStamps()
        summary.history = try versionStamps()
        for _ in 0..<(try count(max: Self.memberCountMax)) {
            let id = try text(max: Inventory.accessKeyIDBytesMax)
            summary.accessKeys[id] = try flag()
        }
        return summary
    }

    private mutating func versionStamps() throws(DecodingFailure) -> [RowSummary.Version] {
        try list(max: StateLimits.versionsPerSecretMax) { reader throws(DecodingFailure) in
            RowSummary.Version(id: try reader.text(max: Self.wordBytesMax), createdAt: try reader.timestamp())
        }
    }
}
