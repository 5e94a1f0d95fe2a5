package import Crypto
internal import Encodings

/// A response in AWS's Query protocol. Only extracts elements that contain text and have no attributes.
package struct XMLAnswer {
    let body: SecretBytes

    package init(body: SecretBytes) { self.body = body }

    /// Returns the unescaped text of the first element with that name.
    package func text(_ element: String) -> String? {
        withElementBytes(element) { String(decoding: $0, as: UTF8.self) }.map(Self.unescaped)
    }

    /// Returns the first such element's text as secret bytes. Meant for Base64, which needs no unescaping.
    package func secret(_ element: String) -> SecretBytes? {
        withElementBytes(element) { $0.isEmpty ? nil : SecretBytes(copying: $0) }
    }

    /// Returns the unescaped texts of all elements with that name.
    package func texts(_ element: String) -> [String] {
        body.unwipedString.split(separator: "<\(element)>").dropFirst().map {
            Self.unescaped(String($0.prefix { $0 != "<" }))
        }
    }

    /// Parses an RFC 3339 element into seconds since 1970.
    package func time(_ element: String) -> Int64? { text(element).flatMap { UTCTime(rfc3339: $0) }?.secondsSince1970 }

    private func withElementBytes<Value>(_ element: String, _ read: (UnsafeRawBufferPointer) -> Value?) -> Value? {
        body.withUnsafeBytes { bytes in
            guard let start = bytes.firstRange(of: "<\(element)>".utf8)?.upperBound,
                let end = bytes[start...].firstRange(of: "</\(element)>".utf8)?.lowerBound
            else { return nil }
            return read(UnsafeRawBufferPointer(rebasing: bytes[start..<end]))
        }
    }

    private static let entities = ["lt": "<", "gt": ">", "quot": "\"", "apos": "'", "amp": "&"]

    private static func unescaped(_ text: String) -> String {
        var pieces = text.split(separator: "&", omittingEmptySubsequences: false)
        var result = String(pieces.removeFirst())
        for piece in pieces {
            let parts = piece.split(separator: ";", maxSplits: 1, omittingEmptySubsequences: false)
            if parts.count == 2, let character = decodeEntity(String(parts[0])) {
                result += character + parts[1]
            } else {
                result += "&" + piece
            }
        }
        return result
    }

    private static func decodeEntity(_ entity: String) -> String? {
        if let text = entities[entity] { return text }
        guard entity.hasPrefix("#") else { return nil }
        let number = entity.dropFirst()
        let value = number.hasPrefix("x") ? UInt32(number.dropFirst(), radix: 16) : UInt32(number)
        return value.flatMap(Unicode.Scalar.init).map { String(Character($0)) }
    }
}
