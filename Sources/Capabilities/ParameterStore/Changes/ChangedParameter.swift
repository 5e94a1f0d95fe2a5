package import API
package import AuditRecords
package import ByteCodec
package import JSON
package import LMDB
internal import Policies
package import State

/// A parameter's state after its last change, with everything needed to authorize watchers. It does not contain the
/// value.
package struct ChangedParameter: WatchableChange {
    struct State: Equatable {
        let type: ParameterType
        let version: Int64
        let labels: [ParameterLabel]
    }

    package static var removalsTable: TableDescription { .parameterRemovals }
    package static var itemKind: ItemSelector.Kind { .parameter }

    package let index: UInt64
    package let changedAt: Timestamp
    package let id: ParameterID
    let attributes: ParameterAccessAttributes
    /// Nil if the parameter was deleted.
    let state: State?

    package var resource: ResourceKey { id.resource }
    package var primaryRegion: String? { attributes.primaryRegion }

    /// A caller may read the change if GetParameter, GetParameters or GetParametersByPath would return the parameter.
    package func filterReadable(by permissions: CallerPermissions, _ call: Call) throws(APIError) -> ChangedParameter? {
        try ParameterReader(call, permissions).canRead(id, attributes) ? self : nil
    }

    package func addAuditFields(to fields: inout AuditFields, in scope: ARNScope) {
        fields.add(.resource, id.arn(in: scope))
    }

    package func write(to json: inout JSONWriter, in scope: ARNScope) {
        json.member("ARN", id.arn(in: scope))
        json.member("Name", id.name.displayName)
        json.member("ChangedDate", changedAt)
        guard let state else { return json.member("Deleted", true) }
        json.member("Type", state.type.name)
        json.member("Version", state.version)
        guard !state.labels.isEmpty else { return }
        json.object("Labels") { json in
            for label in state.labels {
                json.name(label.name)
                json.integer(label.version)
            }
        }
    }
}

/// The row of a deleted parameter: `format | index | time | id | tags`. In format 2, since ``FeatureLevel/v0_10``, the region of a replica's primary follows.
extension ChangedParameter {
    private static let formatVersion: UInt8 = 1
    private static let replicaFormatVersion: UInt8 = 2

    package func encode(to bytes: inout [UInt8]) {
        bytes.write(attributes.primaryRegion == nil ? Self.formatVersion : Self.replicaFormatVersion)
        bytes.write(index)
        bytes.write(changedAt)
        bytes.write(id)
        bytes.write(list: attributes.tags) { $0.write($1) }
        if let region = attributes.primaryRegion { bytes.write(region) }
    }

    package init(decodingRemoved bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            let format = try reader.number(UInt8.self)
            guard format == Self.formatVersion || format == Self.replicaFormatVersion else { throw .unknownValue }
            return ChangedParameter(
                index: try reader.number(), changedAt: try reader.timestamp(), id: try reader.parameterID(),
                attributes: ParameterAccessAttributes(
                    tags: try reader.parameterTags(),
                    primaryRegion: format == Self.formatVersion ? nil : try reader.text(max: StateLimits.regionBytesMax)
                ),
                state: nil)
        }
    }
}

/// The parameters that a watch request covers.
package struct WatchedParameters: WatchableResources {
    package static var table: TableDescription { .parameters }

    package let filter: ResourceFilter
    package var byteCount: Int { filter.byteCount }

    package init(_ ids: [ParameterID], paths: [ParameterPath], in account: AccountID) {
        filter = ResourceFilter(
            names: ids.map(\.resource), prefixes: paths.map { ResourceKey(account: account, name: $0.prefix) })
    }

    package static func key(of resource: ResourceKey) -> [UInt8]? {
        (try? ParameterName(resource.name)).map { ParameterID(account: resource.account, name: $0).key.array }
    }

    package static func keys(startingWith prefixes: [ResourceKey], within reach: Set<[UInt8]>?, in store: StateStore)
        -> [[UInt8]]
    {
        prefixes.flatMap { prefix in
            let query = NameQuery(account: prefix.account, prefix: prefix.name, text: "")
            let readablePrefixes = ParameterNameIndex.namePrefixes(within: reach ?? [[]], for: query, in: store)
            return ParameterNameIndex.ranges(readablePrefixes, under: query.prefix).map {
                StateKeys.account(prefix.account).array + $0
            }
        }
    }

    package static func readablePrefixes(by permissions: CallerPermissions) -> Set<[UInt8]>? {
        permissions.readableParameterPrefixes
    }

    package func includes(_ removedParameter: ChangedParameter) -> Bool { filter.matches(removedParameter.resource) }

    package func changeIndex(ofRow row: RawSpan) throws(DecodingFailure) -> UInt64? {
        let record = try ParameterRecord(decoding: row)
        return filter.matches(record.id.resource) ? record.changeIndex : nil
    }

    package static func change(at key: [UInt8], in store: StateStore, _ txn: borrowing ReadTransaction) throws
        -> ChangedParameter?
    {
        try store.parameters.parameter(at: key.span.bytes, in: txn).map {
            try store.parameters.changedParameter($0, in: txn)
        }
    }
}

extension ParameterQueries {
    func changedParameter(_ record: ParameterRecord, in txn: borrowing some Transaction & ~Copyable) throws
        -> ChangedParameter
    {
        let version = record.currentVersion
        return ChangedParameter(
            index: record.changeIndex, changedAt: record.changedAt, id: record.id,
            attributes: try accessAttributes(of: record, in: txn),
            state: .init(type: version.settings.type, version: version.number, labels: record.labels))
    }
}

extension CallerPermissions {
    /// The resource prefixes under which the caller's policies may allow reading parameters, as
    /// ``CallerPolicies/allowedResourcePrefixes(of:)`` computes them. Root gets the empty prefix, which covers
    /// everything.
    var readableParameterPrefixes: Set<[UInt8]> {
        caller.kind == .root
            ? [[]]
            : Set(
                [Action.getParameter, .getParameters, .getParametersByPath].flatMap(policies.allowedResourcePrefixes))
    }
}
