internal import AWSClient
internal import CommandLine
internal import JSON

/// What a plan says about the other values that have the login's password.
extension PlanView {
    var copies: [String] { texts("Copies", in: json) }
    var unreadableCopyCount: Int { RotationSetup.count(json["UnreadableCopies"]) }

    var copiesRow: [String] {
        copies + texts("PossibleCopies", in: json).map { "\($0) has the same password, and stays as it is" }
    }

    var copiesRemedy: String {
        let list = Self.list(of: copies, unreadableCount: unreadableCopyCount).dropFirst()
        return list + (list.isEmpty ? "" : "\n") + Self.advice(on: copies, unreadableCount: unreadableCopyCount)
    }

    /// Each line begins with a line break.
    static func list(of copies: [String], unreadableCount: Int) -> String {
        let hidden = unreadableCount == 0 ? [] : ["\(unreadableCount.counted("value")) that you cannot see"]
        return (copies + hidden).map { "\n  " + $0 }.joined()
    }

    static func advice(on copies: [String], unreadableCount: Int) -> String {
        var lines = ["Give each copy its own database user, or delete it and let its application read this secret."]
        if !copies.isEmpty {
            lines.append(
                "If they are other logins that only have the same password, add:"
                    + copies.map { " --not-a-copy \($0.shellQuoted)" }.joined())
        }
        if unreadableCount > 0 {
            lines.append("An administrator who may read the others gets their names from this command.")
        }
        return lines.joined(separator: "\n")
    }
}
