internal import JSON

/// One parameter of a form. Its name is the path to a value in the operation's input: `Tags.member.1.Key` (`iam-api.md`
/// 3.1).
struct QueryParameter {
    /// The maximum number of path components; the remainder stays part of the last one. The longest path that AWS
    /// defines has six.
    private static let pathDepthMax = 10

    private var path: ArraySlice<Substring>
    private let value: String

    init(name: String, value: String) {
        path = name.split(separator: ".", maxSplits: Self.pathDepthMax - 1, omittingEmptySubsequences: false)[...]
        self.value = value
    }

    /// Builds the nested object that has `parameters` as its leaves.
    static func object(_ parameters: [QueryParameter]) -> JSONValue {
        .object(groups(parameters).map { JSONMember(name: String($0.step), value: value(of: $0.rest)) })
    }

    /// Builds the value for parameters that share a path prefix. If a name occurs more than once, the first value wins.
    private static func value(of parameters: [QueryParameter]) -> JSONValue {
        let nestedParameters = parameters.filter { !$0.path.isEmpty }
        guard let first = nestedParameters.first else { return .string(parameters.first?.value ?? "") }
        guard first.path.first == "member" else { return object(nestedParameters) }
        // Clients number list elements from 1, but only their order matters here.
        let elements = groups(groups(nestedParameters).first { $0.step == "member" }?.rest ?? []).compactMap { group in
            Int(group.step).map { ($0, group.rest) }
        }
        return .array(elements.sorted { $0.0 < $1.0 }.map { value(of: $0.1) })
    }

    /// Groups parameters by their first path component, in order of first appearance.
    private static func groups(_ parameters: [QueryParameter]) -> [(step: Substring, rest: [QueryParameter])] {
        var groups: [(step: Substring, rest: [QueryParameter])] = []
        var positions: [Substring: Int] = [:]
        for var parameter in parameters {
            guard let step = parameter.path.popFirst() else { continue }
            let position = positions[step] ?? groups.count
            if position == groups.count {
                positions[step] = position
                groups.append((step, []))
            }
            groups[position].rest.append(parameter)
        }
        return groups
    }
}
