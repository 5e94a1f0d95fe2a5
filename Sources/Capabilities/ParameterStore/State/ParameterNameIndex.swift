internal import ByteCodec
internal import LMDB
internal import State

/// The table of parameters, which is keyed by name.
struct ParameterNameIndex: NameIndex {
    static let table = TableDescription.parameters
    static let truncatedNameByteCount = ParameterID.truncatedNameByteCount
    static let folderBytesMax = Int.max
    static let costs = (stepMax: 20_000, record: 75)
    private static let arnResourceType = Array("parameter".utf8)

    static func keyPrefix(of account: AccountID) -> [UInt8] { StateKeys.account(account).array }

    static func isTruncated(_ key: UnsafeRawBufferPointer) -> Bool {
        key.count > truncatedNameByteCount && key[truncatedNameByteCount] == UInt8(ascii: "~")
    }

    static func namePrefixes(within allowedPrefixes: Set<[UInt8]>, for _: NameQuery, in _: StateStore) -> [[UInt8]] {
        allowedPrefixes.filter { $0.starts(with: arnResourceType) || arnResourceType.starts(with: $0) }
            .map { Array($0.dropFirst(arnResourceType.count)) }
    }

    func record(at key: RawSpan, value: RawSpan, in store: StateStore, _: borrowing ReadTransaction) throws
        -> ParameterRecord?
    {
        try store.parameter(sealed: value, at: key)
    }

    static func complete(_: inout ParameterRecord, in _: StateStore, _: borrowing ReadTransaction) {}
    static func name(of record: ParameterRecord) -> String { record.id.name.path }

    static func byteCount(of record: ParameterRecord) -> Int {
        4_096 + record.currentVersion.settings.tier.charactersMax + 512 * record.tags.count
    }
}

extension NameQuery {
    /// - Parameter prefix: The start of a parameter's path, with or without the leading slash.
    init(parametersOf account: AccountID, prefix: String, text: String) {
        self.init(
            account: account, prefix: prefix.utf8.first == ParameterName.slash ? prefix : "/" + prefix, text: text)
    }
}
