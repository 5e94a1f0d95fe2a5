package import Encodings

extension Base64 {
    /// Decodes strict base64 into memory that is wiped on release.
    ///
    /// - Returns: Nil when the text is not base64.
    package static func decode(_ text: SecretBytes) -> SecretBytes? { decode(text.bytes) }

    /// Decodes strict base64 from a span into memory that is wiped on release.
    package static func decode(_ text: RawSpan) -> SecretBytes? {
        text.withUnsafeBytes { text in
            guard let count = decodedCount(of: text) else { return nil }
            var isValid = false
            let bytes = SecretBytes(count: count) { isValid = decode(text, into: $0) }
            return isValid ? bytes : nil
        }
    }
}
