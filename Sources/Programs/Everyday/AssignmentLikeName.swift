internal import ArgumentParser
internal import CommandLine
internal import Glibc

/// An argument of `secret set` that looks like other tools' `NAME=VALUE`. It is a valid name here, which would expose
/// the value in every listing and in the audit trail. Messages never show the text after the `=`.
struct AssignmentLikeName {
    static var usageError: ValidationError {
        ValidationError(
            "the value is never an argument, so give the name alone, and the value on standard input, at the prompt, or with --file"
        )
    }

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

    /// Call this before the first request, since the audit trail records the name even of a failed one.
    func confirmOrWarn(mayAsk: Bool) throws {
        let explanation =
            "'\(maskedName)' looks like NAME=VALUE, but all of it is the secret's name, which listings and the audit trail show."
        let isConfirmed =
            mayAsk && isatty(STDERR_FILENO) == 1
            ? YesNoQuestion.ask("\(explanation) Use this name?", default: false) : nil
        guard let isConfirmed else { return FileHandles.printToStandardError("Warning: \(explanation)") }
        guard isConfirmed else { throw Self.usageError }
    }

    private static func isNameCharacter(_ character: Character) -> Bool {
        character.isASCII && (character.isLetter || character.isNumber || "/_+=.@-".contains(character))
    }
}
