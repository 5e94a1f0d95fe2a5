package import API
internal import ByteCodec
package import LMDB
package import State

/// The table of parameters, which is keyed by name.
package struct ParameterNameIndex: NameIndex {
    package static let itemKind = ItemSelector.Kind.parameter
    package static let table = TableDescription.parameters
    package static let truncatedNameByteCount = ParameterID.truncatedNameByteCount
    package static let folderBytesMax = Int.max
    package static let costs = (stepMax: 20_000, record: 75)
    private static let arnResourceType = Array("parameter".utf8)

    package init() {}

    package static func keyPrefix(of account: AccountID) -> [UInt8] { StateKeys.account(account).array }

    package static func isTruncated(_ key: UnsafeRawBufferPointer) -> Bool {
        key.count > truncatedNameByteCount && key[truncatedNameByteCount] == UInt8(ascii: "~")
    }

    package static func namePrefixes(within allowedPrefixes: Set<[UInt8]>, for _: NameQuery, in _: StateStore)
        -> [[UInt8]]
    {
        allowedPrefixes.filter { $0.starts(with: arnResourceType) || arnResourceType.starts(with: $0) }
            .map { Array($0.dropFirst(arnResourceType.count)) }
    }

    package func record(at key: RawSpan, value: RawSpan, in store: StateStore, _: borrowing ReadTransaction) throws
        -> ParameterRecord?
    {
        try store.parameters.parameter(sealed: value, at: key)
    }

    package static func complete(_: inout ParameterRecord, in _: StateStore, _: borrowing ReadTransaction) {}
    package static func name(of record: ParameterRecord) -> String { record.id.name.path }

    package static func byteCount(of record: ParameterRecord) -> Int {
        4_096 + record.currentVersion.settings.tier.charactersMax + 512 * record.tags.count
    }

    /// Returns the parameter as policies see it.
    package static func resource(of record: ParameterRecord, _ call: Call, _ txn: borrowing ReadTransaction) throws -> (
        resource: Resource, arn: String
    ) {
        let attributes = try call.store.parameters.accessAttributes(of: record, in: txn)
        let resource = ParameterResource([record.id], tags: attributes.tags, primaryRegion: attributes.primaryRegion)
        return (.capability(resource), record.id.arn(in: call.services.scope))
    }
}

extension NameQuery {
    /// - Parameter prefix: The start of a parameter's path, with or without the leading slash.
    init(parametersOf account: AccountID, prefix: String, text: String) {
        self.init(
            account: account, prefix: prefix.utf8.first == ParameterName.slash ? prefix : "/" + prefix, text: text)
    }
}
