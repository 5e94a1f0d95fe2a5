/// Recognizes application tokens in text. docs/reference/app-token.md specifies their format.
package enum AppTokenText {
    /// The part of every version's tokens that comes before the version number.
    package static let marker = "conclave-app-v"

    /// Cuts each token after its key ID, for a message that quotes a setting or a program's name.
    static func hidingSecrets(in message: String) -> String {
        var shown = ""
        var rest = message[...]
        while let start = rest.firstRange(of: marker)?.lowerBound {
            let token = rest[start...].prefix { $0.isASCII && ($0.isLetter || $0.isNumber || "+/._-".contains($0)) }
            let parts = token.split(separator: ".", maxSplits: 2)
            shown += rest[..<start] + (parts.count > 2 ? "\(parts[0]).\(parts[1])..." : token)
            rest = rest[token.endIndex...]
        }
        return shown + rest
    }
}
