package import CommandLine

/// `s3://BUCKET/KEY`: an object, or the prefix under which objects lie.
package struct S3Address: Equatable, Sendable, CustomStringConvertible {
    private static let scheme = "s3://"
    /// S3 takes 1,024 bytes, and a prefix leaves room for names.
    private static let keyByteCountMax = 900

    let bucket: String
    /// The parts of the key between its slashes. None is empty, `.` or `..`: stores and proxies differ on those.
    private var segments: [String]

    /// Whether an operator means S3 by this text, and not a file.
    package static func isMeant(by text: String) -> Bool { text.lowercased().hasPrefix(scheme) }

    /// A slash at the end makes no difference.
    package static func read(_ text: String) throws(Objection) -> S3Address {
        var parts = text.utf8.dropFirst(scheme.count).split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        let bucket = parts.removeFirst()
        guard isMeant(by: text), (3...63).contains(bucket.count), bucket.first != ".",
            bucket.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-._".contains($0)) })
        else { throw Objection("is not an address like s3://BUCKET/PREFIX") }
        if parts.last == "" { parts.removeLast() }
        guard text.asOneLine == text, !parts.contains(where: ["", ".", ".."].contains) else {
            throw Objection("has a control character, or '//', '.' or '..' as a part of its path; name another prefix")
        }
        guard text.utf8.count <= keyByteCountMax else { throw Objection("is longer than \(keyByteCountMax) bytes; name a shorter prefix") }
        return S3Address(bucket: bucket, segments: parts)
    }

    package var description: String { Self.scheme + ([bucket] + segments).joined(separator: "/") }

    /// The address as an object's: its prefix, and its name there. Nil for a whole bucket.
    package var object: (folder: S3Address, name: String)? {
        segments.last.map { (S3Address(bucket: bucket, segments: segments.dropLast()), $0) }
    }

    /// The key of what has this name under the prefix.
    func key(of name: String) -> String { (segments + [name]).joined(separator: "/") }
}
