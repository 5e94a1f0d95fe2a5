internal import CommandLine
internal import Encodings

/// The parts of an access-denied error, from which commands tell a person what to do.
///
/// It is parsed from the error's text just before printing: AWS's errors have no fields for these parts, and JSON
/// output and logs keep the full text.
package struct AccessDenial: Hashable, Sendable {
    /// `AccessDeniedException`, or `AccessDenied` from IAM and STS.
    package let code: String
    /// Whether the resource is the target of an import or a copy.
    package let isForTarget: Bool
    /// The resource as commands name it.
    package internal(set) var name: String?
    /// What the caller may not do, as the words before ``name``. Nil if the cluster's message speaks for itself.
    private(set) var attempt: String?
    /// The command that requests access, if the cluster offers one.
    var requestCommand: String?
    /// Where the command met the error, such as a line of a template.
    private(set) var context: [String]
    private(set) var caller: String?
    private(set) var action: String?
    /// Which policy or key refuses, in AWS's words. Empty in the usual case, where no policy allows the call.
    private(set) var cause = ""
    /// Further sentences of the cluster or the command.
    private(set) var notes = ""

    /// Returns nil for any other error.
    package init?(_ line: String) {
        let targetParts = ErrorPhrase.targetRefused.split(line)
        guard let (before, after) = targetParts ?? ErrorPhrase.refusedByCluster.split(line) else { return nil }
        code = String(after.prefix(while: \.isLetter))
        guard ["AccessDeniedException", "AccessDenied"].contains(code) else { return nil }
        isForTarget = targetParts != nil
        context = before.split(separator: ": ").map(String.init)
        let quotedParts = context.last?.split(separator: "'", omittingEmptySubsequences: false) ?? []
        let quotedName = quotedParts.count == 3 && quotedParts[2].isEmpty ? String(quotedParts[1]) : nil
        var text = String(after.dropFirst(code.count))
        let hasMessage = text.hasPrefix(":")
        text = removingRequestCommand(from: String(text.trimmingPrefix(": ")))

        if let (user, rest) = ErrorPhrase.notAuthorized.split(text) {
            caller = user.split(separator: " ").last.map { ARN(String($0))?.resource ?? String($0) }
            parsePolicyDenial(rest, quotedName: quotedName)
        } else if ErrorPhrase.keyNotAllowed.occurs(in: text) {
            (attempt, name) = ("use the KMS key of", quotedName ?? "the secret")
            parseCause(text)
        } else if ErrorPhrase.tokenNotAuthorized.occurs(in: text) {
            attempt = "assume the role with this token"
            parseCause(text)
        } else if !hasMessage, let (_, subject) = context.last.flatMap(ErrorPhrase.cannotRead.split) {
            (attempt, name, notes) = ("read", subject, String(text.trimmingPrefix("; ")))
            context.removeLast()
        } else if hasMessage, code == "AccessDeniedException" {
            notes = text
        } else {
            return nil
        }
        if let quotedName, name?.hasSuffix(quotedName) == true { context.removeLast() }
    }

    private mutating func removingRequestCommand(from text: String) -> String {
        guard let (before, rest) = ErrorPhrase.requestOffer.split(text),
            let (command, after) = ErrorPhrase.requestEnd.split(rest)
        else { return text }
        requestCommand = command + ErrorPhrase.requestEnd.rawValue
        return before + after
    }

    /// - Parameter text: `ACTION[ on resource: RESOURCE][ CAUSE][. NOTES]`
    private mutating func parsePolicyDenial(_ text: String, quotedName: String?) {
        let action = String(text.prefix { !" .;".contains($0) })
        self.action = action
        var rest = String(text.dropFirst(action.count))
        if let (before, after) = ErrorPhrase.onResource.split(rest), before.isEmpty {
            // A resource may have spaces, like IAM's "user alice".
            let ends = [" because ", " " + ErrorPhrase.explicitDeny.rawValue, " (", ". ", "; "]
            let resource = String(after[..<Self.firstIndex(ofAny: ends, in: after)])
            name = Self.name(ofResource: resource, quotedName: quotedName)
            rest = String(after.dropFirst(resource.count))
        }
        attempt = name == nil ? "call \(action)" : Self.verb(for: action) ?? "call \(action) on"
        // KMS's suffix repeats the code, with a request ID that differs for each name.
        if let (before, after) = ErrorPhrase.kmsSuffix.split(rest) {
            rest = before + after.drop { $0 != ")" }.dropFirst()
        }
        parseCause(String(rest.trimmingPrefix(" because no identity-based policy allows the \(action) action")))
    }

    private mutating func parseCause(_ text: String) {
        let end = Self.firstIndex(ofAny: [". ", "; "], in: text)
        cause = String(text[..<end].drop { $0 == " " })
        notes = String(text[end...].dropFirst(2))
    }

    private static func firstIndex(ofAny separators: [String], in text: String) -> String.Index {
        separators.compactMap { text.firstRange(of: $0)?.lowerBound }.min() ?? text.endIndex
    }

    private static func name(ofResource resource: String, quotedName: String?) -> String? {
        guard let arn = ARN(resource) else { return resource == "*" ? nil : resource }
        if let path = arn.resource(after: "parameter/"), quotedName != resource { return "ssm:/" + path }
        let isQuotedSecret = quotedName.map { arn.resource.hasPrefix("secret:\($0)-") } ?? false
        return isQuotedSecret ? quotedName : resource
    }

    private static func verb(for action: String) -> String? {
        if action.hasPrefix("kms:") { return "use the KMS key" }
        return switch action.drop(while: { $0 != ":" }).dropFirst() {
        case "GetSecretValue", "GetParameter", "GetParameters", "GetParametersByPath": "read"
        case "DescribeSecret": "see"
        case "ListSecretVersionIds", "GetParameterHistory": "see the versions of"
        case "PutSecretValue", "UpdateSecret", "UpdateSecretVersionStage", "PutParameter": "write"
        case "CreateSecret": "create"
        case "DeleteSecret", "DeleteParameter": "delete"
        case "RestoreSecret": "restore"
        case "RotateSecret": "rotate"
        case "AssumeRole": "assume"
        default: nil
        }
    }
}
