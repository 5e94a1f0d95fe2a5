extension [String] {
    /// Joins the keys and indexes that lead to a value, for a message.
    var dottedPath: String { map { $0.truncated(toByteCount: 512) }.joined(separator: ".") }
}

extension String {
    /// Whether a file's key names a single credential, as `db.password` and `apiKey` do.
    var namesCredential: Bool {
        let end = suffix(16).lowercased()
        return ["password", "passwd", "passphrase", "pass", "pwd", "secret", "token", "key"].contains(
            where: end.hasSuffix)
    }

    func truncated(toByteCount limit: Int) -> String {
        utf8.count <= limit ? self : String(decoding: utf8.prefix(limit), as: UTF8.self) + "..."
    }
}
