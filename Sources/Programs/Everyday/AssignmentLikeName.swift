internal import ArgumentParser

/// An argument of `secret set` that looks like other tools' `NAME=VALUE`. It is a valid name here, which would expose
/// the value in every listing and in the audit trail. Messages never show the text after the `=`.
struct AssignmentLikeName {
    static var usageError: ValidationError {
        ValidationError(
            "the value is never an argument, so give the name alone, and the value on standard input, at the prompt, or with --file"
        )
    }

    /// A cause for ``Doubts``.
    static let doubt =
        "this looks like an assignment, but all of it would be the name, which listings and the audit trail show; "
        + "give the name alone, and the value on standard input, at the prompt, or with --file"

    /// The text up to and including the first `=`.
    private let prefix: String
    let isValidName: Bool

    init?(_ argument: String) {
        guard !argument.hasPrefix("arn:"), let equals = argument.utf8.firstIndex(of: UInt8(ascii: "=")) else {
            return nil
        }
        prefix = String(decoding: argument.utf8[...equals], as: UTF8.self)
        isValidName = argument.allSatisfy(Self.isNameCharacter)
    }

    var maskedName: String { prefix + "..." }

    /// Masks the name in an error, which may quote it, its ARN or a similar name.
    func masked(in message: String) -> String {
        let pieces = message.split(separator: prefix, omittingEmptySubsequences: false)
        return (pieces.prefix(1) + pieces.dropFirst().map { $0.drop(while: Self.isNameCharacter) })
            .joined(separator: maskedName)
    }

    private static func isNameCharacter(_ character: Character) -> Bool {
        character.isASCII && (character.isLetter || character.isNumber || "/_+=.@-".contains(character))
    }
}
