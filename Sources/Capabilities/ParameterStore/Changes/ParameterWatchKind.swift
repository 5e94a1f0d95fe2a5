internal import LMDB
internal import State
package import API

/// The members of a watch request that select parameters.
package struct ParameterWatchKind: WatchKind {
    package static var usage: (members: String, hint: String?) { ("ParameterNames or ParameterPaths", nil) }
    package static var changesMember: StaticString { "ParameterChanges" }
    package static var requiredComponents: [any Component.Type] { [] }

    private let names: [String]
    private let paths: [String]

    package init(reading members: inout Members) {
        let element = StringShape(1...2_048)
        names = members.optional("ParameterNames", StringListShape(count: 0...1_000, element: element)) ?? []
        paths = members.optional("ParameterPaths", StringListShape(count: 0...100, element: element)) ?? []
    }

    package var itemIDs: [String] { names }
    package var isEmpty: Bool { names.isEmpty && paths.isEmpty }

    package func resources(for call: Call) throws(APIError) -> any WatchableResources {
        let ids = names.compactMap { ParameterID(watched: $0, call) }
        guard ids.count == names.count else {
            throw APIError(
                .invalidParameter,
                "ParameterNames takes names and ARNs of this account's parameters, without a version or label. Watch a secret by SecretIds."
            )
        }
        let validPaths = paths.compactMap(ParameterPath.init)
        guard validPaths.count == paths.count else {
            throw APIError(
                .invalidParameter,
                "ParameterPaths takes paths such as /prod/app, or / for all parameters. Watch secrets by Prefixes.")
        }
        let watched = WatchedParameters(ids, paths: validPaths, in: call.account)
        try call.requireNotTakenOver(watched.filter.selectors(of: .parameter))
        if call.failover != nil {
            let reader = ParameterReader(call, try call.services.authorizer.permissions(of: call))
            for id in ids where try reader.canRead(id, ParameterAccessAttributes()) {
                try call.requireReachable(ItemSelector(.parameter, id.resource))
            }
            for path in validPaths where path.prefix != "/" {
                let folder = ResourceKey(account: call.account, name: path.prefix)
                try call.requireReachable(ItemSelector(.parameter, folder, match: .prefix)) { () throws(APIError) in
                    try Self.hasReadableParameter(under: path, reader)
                }
            }
        }
        return watched
    }

    /// Examines only the first parameters, since it runs on the event loop.
    private static func hasReadableParameter(under path: ParameterPath, _ reader: ParameterReader) throws(APIError)
        -> Bool
    {
        let call = reader.call
        var scan = ParameterScan(of: call.account, after: nil, budget: 1_000, in: call.store)
        let (matches, _) = try reader.query { txn in
            try scan.page(of: .startingWith([path.prefix]), limit: 1, in: txn) { record -> ParameterID? in
                guard try call.reaches(ItemSelector(.parameter, record.id.resource)),
                    try reader.canRead(record.id, reader.attributes(of: record, in: txn))
                else { return nil }
                return record.id
            }
        }
        return !matches.isEmpty
    }
}
