package import Crypto
internal import Encodings
internal import JSON
internal import ValueScanning

/// What the built-in function `generated` may replace with a random password. The node and the runner both ask.
package enum GeneratedValue {
    /// The variable that names the JSON member to replace, in place of the whole value.
    package static let memberVariable = "JSON_KEY"

    /// Says why a password cannot stand in for `value`, or for its `member`, and what to do; nil if it can.
    package static func refusal(toReplace value: SecretBytes, member: String?) -> String? {
        let text = value.trimmed
        var limits = JSONLimits()
        limits.values = max(text.count, 1)
        var target = (try? JSONReader.readSecret(text.bytes, limits: limits)) ?? .secret(text)
        if let member { target = target[member] ?? .null }
        let structure: String
        switch target {
        case .object: structure = "a JSON object"
        case .array: structure = "a JSON array"
        case .secret(let text) where URLScheme.text(of: text.trimmed) != nil: structure = "a URL"
        default: return nil
        }
        let subject = member.map { "The member '\($0)'" } ?? "The secret"
        let choice =
            member == nil ? "To replace one member of an object, give the function \(memberVariable)=MEMBER. " : ""
        return
            "\(subject) is \(structure), which a function of the kind 'generated' would replace with a bare password. "
            + "\(choice)For a database login, turn this rotation off if it is on, and run 'conclave secret rotate' without --function."
    }
}
