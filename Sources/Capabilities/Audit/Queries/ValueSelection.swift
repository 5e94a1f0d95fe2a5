internal import AuditTrail
internal import CommandLine
internal import Encodings

/// The secrets or parameters that a question is about: a name, an ARN, or a pattern of either. Parameters have `ssm:`
/// before their names.
package struct ValueSelection: Sendable {
    private static let secretSuffixLength = "-AbCdEf".count

    package let isForParameters: Bool
    let isARN: Bool
    /// An ARN, a secret's name or a parameter's path, with any wildcards.
    private let text: String

    package init(_ text: String) {
        let selection = NameSelection(text)
        isARN = selection.name.contains(":")
        isForParameters =
            selection.isForParameters || ARN.fields(ofPattern: text).dropFirst(2).first == "ssm"
        self.text = isForParameters && !isARN ? selection.parameterPath : selection.name
    }

    /// Returns the name as commands and grants write it; nil for an ARN of anything but a secret or a parameter.
    package static func name(of arn: String) -> String? {
        guard let arn = ARN(arn) else { return nil }
        if arn.service == "ssm" { return arn.resource(after: "parameter").map { "ssm:" + $0 } }
        return arn.resource(after: "secret:").map { String($0.dropLast(secretSuffixLength)) }
    }

    /// A pattern in the spelling of grants that matches at least the selected names.
    package var namePattern: String {
        guard isARN else { return isForParameters ? "ssm:" + text : text }
        return (TextPattern.hasWildcard(text) ? nil : Self.name(of: text)) ?? (isForParameters ? "ssm:/*" : "*")
    }

    package var noun: String { isForParameters ? "parameter" : "secret" }

    /// What all selected names or paths start with.
    package var prefix: String { String(NameSelection(namePattern).name.prefix { !"*?".contains($0) }) }

    /// A pattern of the selected parameters' ARNs.
    var parameterARNPattern: String { isARN ? text : "arn:*:ssm:*:parameter" + text }

    package func matches(arn: String) -> Bool {
        guard let name = Self.name(of: arn).map(NameSelection.init), name.isForParameters == isForParameters else {
            return false
        }
        guard TextPattern.hasWildcard(text) else { return text == (isARN ? arn : name.name) }
        let pattern = TextPattern(text)
        guard isARN else { return pattern.matches(name.name) }
        return pattern.matches(arn)
            || !isForParameters && pattern.matches(String(arn.dropLast(Self.secretSuffixLength)))
    }
}
