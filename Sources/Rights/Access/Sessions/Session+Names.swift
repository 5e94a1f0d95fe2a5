internal import Encodings

extension Session.SignIn {
    /// How the session name of a person begins whose name AWS does not allow there. Twelve characters of a digest follow.
    ///
    /// - Returns: Nil for a name that can stay as it is.
    package static func stem(ofRewritten name: String) -> String? {
        let isAllowed = { (byte: UInt8) in ASCII.isLetterOrDigit(byte) || "+=,.@_-".utf8.contains(byte) }
        if (2...64).contains(name.utf8.count), name.utf8.allSatisfy(isAllowed) { return nil }
        return String(decoding: name.utf8.prefix(51).map { isAllowed($0) ? $0 : UInt8(ascii: "_") }, as: UTF8.self) + "-"
    }
}
