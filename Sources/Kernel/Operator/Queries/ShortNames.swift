internal import Encodings

/// A principal as users type it. User and role names are case-insensitive, as in IAM.
package enum PrincipalName: Equatable, Sendable {
    case arn(String)
    case root
    /// `user/NAME`; any path before the name is dropped.
    case user(String)
    /// `role/NAME`.
    case role(String)
    /// `assumed-role/ROLE/SESSION` or `ROLE/SESSION`.
    case session(role: String, name: String)
    /// A name that may belong to a user, a role or a session.
    case any(String)

    package init(_ typedText: String) {
        let text = typedText.redactingTokens
        let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        let last = parts[parts.count - 1]
        switch (parts[0].lowercased(), parts.count) {
        // An application token stands for its key.
        case _ where text.hasPrefix(TokenText.appMarker) && text.hasSuffix("..."):
            self = .any(String(text.split(separator: ".").last ?? ""))
        case _ where text.hasPrefix("arn:"): self = .arn(text)
        // The subject of a web identity.
        case _ where text.contains(":"): self = .any(text)
        case ("root", 1): self = .root
        case ("user", 2...): self = .user(last)
        case ("role", 2...): self = .role(last)
        case ("assumed-role", 2): self = .role(last)
        case ("assumed-role", 3): self = .session(role: parts[1], name: last)
        case (_, 2): self = .session(role: parts[0], name: last)
        default: self = .any(text)
        }
    }
}

/// An action as users type it: `secretsmanager:GetSecretValue`, `getsecretvalue`, or `get-secret-value` as in the AWS
/// CLI.
package struct ActionName: Equatable, Sendable {
    /// The service prefix in lower case, if one was given.
    package let service: String?
    /// The name without hyphens, to be compared case-insensitively.
    package let name: String

    package init(_ text: String) {
        let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        service = parts.count == 2 ? parts[0].lowercased() : nil
        name = parts[parts.count - 1].filter { $0 != "-" }
    }

    /// Suggests the names that the user most likely meant: the closest that start with this name or, failing that, the
    /// closest within a few typos. Often empty.
    package func suggestions(among names: [String]) -> [String] {
        let typedName = Array(name.lowercased().utf8)
        let names = Set(names).filter { (typedName.count - 2...typedName.count * 2).contains($0.utf8.count) }.sorted()
        let prefixMatches = names.filter { $0.lowercased().utf8.starts(with: typedName) }
        let distances = (prefixMatches.isEmpty ? names : prefixMatches).map {
            (name: $0, edits: Spelling.distance(name, $0))
        }
        guard let editsMin = distances.map(\.edits).min(),
            !prefixMatches.isEmpty || editsMin <= max(2, typedName.count / 4)
        else { return [] }
        return distances.filter { $0.edits == editsMin }.map(\.name)
    }
}
