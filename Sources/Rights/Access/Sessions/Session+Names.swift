internal import Encodings

extension Session.SignIn {
    /// Returns the session name prefix for a person whose name is not a valid AWS session name. Twelve characters of a
    /// digest follow the prefix.
    ///
    /// - Returns: Nil if the name is valid as it is.
    package static func sessionNamePrefix(forInvalidName name: String) -> String? {
        let isAllowed = { (byte: UInt8) in ASCII.isLetterOrDigit(byte) || "+=,.@_-".utf8.contains(byte) }
        if (2...64).contains(name.utf8.count), name.utf8.allSatisfy(isAllowed) { return nil }
        return String(decoding: name.utf8.prefix(51).map { isAllowed($0) ? $0 : UInt8(ascii: "_") }, as: UTF8.self)
            + "-"
    }
}
