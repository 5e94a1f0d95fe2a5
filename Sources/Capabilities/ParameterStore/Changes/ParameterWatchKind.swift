internal import LMDB
package import State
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
    package var namePrefixes: [String] { paths.compactMap { ParameterPath($0)?.prefix }.filter { $0 != "/" } }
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
        return WatchedParameters(ids, paths: validPaths, in: call.account)
    }

    package func readableNames(for call: Call) throws(APIError) -> [ResourceKey] {
        let reader = ParameterReader(call, try call.services.authorizer.permissions(of: call))
        return try names.compactMap { ParameterID(watched: $0, call) }.map { id throws(APIError) in
            try reader.canRead(id, ParameterAccessAttributes()) ? id.resource : nil
        }.compactMap(\.self)
    }

    package func hasReadableItem(under prefix: String, _ call: Call) throws(APIError) -> Bool {
        let reader = ParameterReader(call, try call.services.authorizer.permissions(of: call))
        var scan = try ParameterScan(
            of: .metadata, in: .startingWith([prefix]), account: call.account, budget: 1_000, through: call.items,
            call.store)
        return try !scan.page(after: nil, limit: 1) { record, txn in
            try reader.canRead(record.id, reader.attributes(of: record, in: txn)) ? record.id : nil
        }.matches.isEmpty
    }
}
