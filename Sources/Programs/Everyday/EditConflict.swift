internal import AWSClient
internal import Crypto
internal import Import
internal import SecretReader

/// The secret got another value while it was being edited.
struct EditConflict: Error, CustomStringConvertible {
    private static let startMarker = "<<<<<<< your edit"
    private static let endMarker = ">>>>>>> the current value"

    let current: FetchedVersion

    var cause: String { "'\(current.name)' was changed while you edited it, and keeps that change" }
    var description: String { "\(cause); edit it again" }

    static func hasMarkers(_ text: SecretBytes) -> Bool {
        text.withUnsafeBytes { $0.contains(startMarker.utf8) || $0.contains(endMarker.utf8) }
    }

    /// Both values between Git's conflict markers, so that the user sees the change that the edit would overwrite.
    func text(with edit: SecretBytes) -> SecretBytes {
        func literal(_ text: String) -> SecretBytes { SecretBytes(copying: text.utf8.span.bytes) }
        let lines = [
            literal(Self.startMarker), edit, literal("======="),
            current.value.isText ? current.value.bytes : literal("(binary)"), literal(Self.endMarker),
        ]
        return SecretBytes(joining: lines.flatMap { $0.endsWithLineBreak ? [$0] : [$0, literal("\n")] })
    }
}
