internal import CommandLine
internal import Crypto

/// Parses AWS's shared credentials file: profile names in brackets, each followed by `name = value` lines.
///
/// Parsing is lenient. It accepts any line endings, surrounding whitespace, `#` and `;` comments, keys in either case,
/// and `[profile x]` as in AWS's configuration file. If a key is repeated, the last value wins.
enum CredentialsFile {
    /// - Returns: Nil unless the profile has both an access key ID and a secret access key.
    static func credentials(of profile: String, in text: SecretBytes) -> AccessCredentials? {
        TextEncoding.ascii(text).withUnsafeBytes { bytes in
            read(bytes, section: profile) ?? read(bytes, section: "profile \(profile)")
        }
    }

    /// Returns the file's text with secret keys and tokens masked, so that its other settings can be kept in strings.
    static func textWithoutSecrets(_ text: SecretBytes) -> String {
        let secretKeys = ["aws_secret_access_key", "aws_session_token", "aws_security_token"]
        return (TextEncoding.utf8(text) ?? text).withUnsafeBytes { bytes in
            bytes.split(whereSeparator: isLineEnd).map { line in
                let key = line.prefix { $0 != UInt8(ascii: "=") && $0 != UInt8(ascii: ":") }
                let name = key.count < line.count ? String(decoding: key, as: UTF8.self) : ""
                return secretKeys.contains(name.trimmed.lowercased())
                    ? name + "= *" : String(decoding: line, as: UTF8.self)
            }.joined(separator: "\n")
        }
    }

    private static func isLineEnd(_ byte: UInt8) -> Bool { byte == UInt8(ascii: "\n") || byte == UInt8(ascii: "\r") }

    private static func read(_ text: UnsafeRawBufferPointer, section: String) -> AccessCredentials? {
        var isInSection = false
        var accessKeyID: String?
        var secret: SecretBytes?
        var token: String?
        for line in text.split(whereSeparator: isLineEnd) {
            let line = trimmed(withoutComment(line))
            if line.first == UInt8(ascii: "[") {
                let name = line.dropFirst().prefix { $0 != UInt8(ascii: "]") }
                isInSection =
                    String(decoding: name, as: UTF8.self).split(whereSeparator: \.isWhitespace).joined(separator: " ")
                    == section
                continue
            }
            guard isInSection, let equalsIndex = line.firstIndex(of: UInt8(ascii: "=")) else { continue }
            let value = trimmed(line[line.index(after: equalsIndex)...])
            guard !value.isEmpty else { continue }
            switch String(decoding: trimmed(line[..<equalsIndex]), as: UTF8.self).lowercased() {
            case "aws_access_key_id": accessKeyID = String(decoding: value, as: UTF8.self)
            case "aws_secret_access_key": secret = SecretBytes(copying: UnsafeRawBufferPointer(rebasing: value))
            case "aws_session_token": token = String(decoding: value, as: UTF8.self)
            case "aws_security_token": token = token ?? String(decoding: value, as: UTF8.self)
            default: break
            }
        }
        guard let accessKeyID, let secret, accessKeyID.isVisibleASCII, token?.isVisibleASCII ?? true else { return nil }
        return AccessCredentials(accessKeyID: accessKeyID, secret: secret, sessionToken: token)
    }

    /// Strips a comment. `#` or `;` starts one at the start of a line or after whitespace; access keys contain no
    /// whitespace.
    private static func withoutComment(_ line: Slice<UnsafeRawBufferPointer>) -> Slice<UnsafeRawBufferPointer> {
        let commentStart = line.indices.first { index in
            (line[index] == UInt8(ascii: "#") || line[index] == UInt8(ascii: ";"))
                && (index == line.startIndex || isBlank(line[index - 1]))
        }
        return line[..<(commentStart ?? line.endIndex)]
    }

    private static func trimmed(_ text: Slice<UnsafeRawBufferPointer>) -> Slice<UnsafeRawBufferPointer> {
        var text = text.drop(while: isBlank)
        while let last = text.last, isBlank(last) { text.removeLast() }
        return text
    }

    private static func isBlank(_ byte: UInt8) -> Bool { byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") }
}
