package import CommandLine

/// `s3://BUCKET/KEY`: the address of an object or of a key prefix.
package struct S3Address: Equatable, Sendable, CustomStringConvertible {
    private static let scheme = "s3://"
    /// S3 allows keys of 1,024 bytes; this leaves room for object names after a prefix.
    private static let keyByteCountMax = 900

    let bucket: String
    /// The key's slash-separated segments. None is empty, `.` or `..`, since object stores and proxies treat those
    /// inconsistently.
    private var segments: [String]

    /// Whether `text` is meant as an S3 address rather than a file path.
    package static func hasScheme(by text: String) -> Bool { text.lowercased().hasPrefix(scheme) }

    /// Parses an address, ignoring a trailing slash.
    package static func parse(_ text: String) throws(InvalidValue) -> S3Address {
        var parts = text.utf8.dropFirst(scheme.count).split(
            separator: UInt8(ascii: "/"), omittingEmptySubsequences: false
        )
        .map { String(decoding: $0, as: UTF8.self) }
        let bucket = parts.removeFirst()
        guard hasScheme(by: text), (3...63).contains(bucket.count), bucket.first != ".",
            bucket.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-._".contains($0)) })
        else { throw InvalidValue("is not an address like s3://BUCKET/PREFIX") }
        if parts.last == "" { parts.removeLast() }
        guard text.asOneLine == text, !parts.contains(where: ["", ".", ".."].contains) else {
            throw InvalidValue(
                "has a control character, or '//', '.' or '..' as a part of its path; name another prefix")
        }
        guard text.utf8.count <= keyByteCountMax else {
            throw InvalidValue("is longer than \(keyByteCountMax) bytes; name a shorter prefix")
        }
        return S3Address(bucket: bucket, segments: parts)
    }

    package var description: String { Self.scheme + ([bucket] + segments).joined(separator: "/") }

    /// The address split into a prefix and an object name. Nil for a whole bucket.
    package var object: (folder: S3Address, name: String)? {
        segments.last.map { (S3Address(bucket: bucket, segments: segments.dropLast()), $0) }
    }

    /// Returns the key of the object called `name` under this prefix.
    func key(of name: String) -> String { (segments + [name]).joined(separator: "/") }
}
