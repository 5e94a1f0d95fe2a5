internal import AWSClient
package import AgentConfig
internal import JSON

/// The secrets and parameters that a client watches.
package struct WatchTargets: Sendable {
    /// Secret names or ARNs, as GetSecretValue accepts them.
    let secretIDs: [String]
    let prefixes: [String]
    let parameterNames: [String]
    let parameterPaths: [String]

    package init(_ references: [ValueReference], prefixes: [String] = [], parameterPaths: [String] = []) {
        func ids(of kind: ValueReference.Kind) -> [String] {
            Set(references.filter { $0.source.kind == kind }.map(\.source.id)).sorted()
        }
        secretIDs = ids(of: .secret)
        parameterNames = ids(of: .parameter)
        self.prefixes = Set(prefixes).sorted()
        self.parameterPaths = Set(parameterPaths).sorted()
    }
}

/// The state of a secret or a parameter after its latest change.
package struct SecretChange: Sendable {
    package let kind: ValueReference.Kind
    package let name: String
    package let arn: String
    /// The time of the change, in RFC 3339 format.
    package let time: String?
    package let isDeleted: Bool
    /// The version with the label AWSCURRENT, or a parameter's latest version.
    package let versionID: String?
    /// Version IDs by label.
    package let labels: [String: String]

    /// - Parameter entry: An element of `Changes` or `ParameterChanges` in a WatchSecrets response.
    init?(_ entry: JSONValue, of kind: ValueReference.Kind) {
        func versionNumber(_ version: JSONValue?) -> String? { version?.integer(in: 1...Int.max).map { String($0) } }
        guard let name = entry["Name"]?.text, let arn = entry["ARN"]?.text else { return nil }
        self.kind = kind
        self.name = name
        self.arn = arn
        time = entry.time("ChangedDate")
        versionID = kind == .secret ? entry["VersionId"]?.text : versionNumber(entry["Version"])
        isDeleted = if case .bool(true)? = entry["Deleted"] { true } else { false }
        var labels: [String: String] = [:]
        if case .object(let versions)? = entry["VersionIdsToStages"] {
            for version in versions {
                guard case .array(let stages) = version.value else { return nil }
                for label in stages.compactMap(\.text) { labels[label] = version.name }
            }
        }
        if case .object(let members)? = entry["Labels"] {
            for label in members { labels[label.name] = versionNumber(label.value) }
        }
        self.labels = labels
    }
}

/// One WatchSecrets response.
package struct ChangePage: Sendable {
    package let changes: [SecretChange]
    /// The cursor for the next call.
    package let cursor: String
    /// Whether the call had no cursor or an unusable one, or the caller's rights have changed.
    package let mustReadAgain: Bool
    /// The fingerprint of the caller's rights. It comes with ``mustReadAgain``, if the call had one.
    let rights: String?

    /// Fails unless every change can be parsed, since the cursor would skip the unparsed ones.
    init?(_ members: JSONValue) {
        guard let cursor = members["Cursor"]?.text else { return nil }
        let entries =
            members.list("Changes").map { SecretChange($0, of: .secret) }
            + members.list("ParameterChanges").map { SecretChange($0, of: .parameter) }
        self.cursor = cursor
        rights = members["Rights"]?.text
        changes = entries.compactMap { $0 }
        mustReadAgain = if case .bool(true)? = members["ReadAgain"] { true } else { false }
        guard changes.count == entries.count else { return nil }
    }

    var isEmpty: Bool { changes.isEmpty && !mustReadAgain }
}
