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
}
