internal import Crypto

/// The confidential parts of one version, as digests that can be compared with those of another.
struct ValueContent {
    /// Shorter parts, such as `1` or `on`, are settings that two versions share without revealing anything.
    private static let partByteCountMin = 4

    private let whole: Digest
    let parts: Set<Digest>
    /// The members of a database secret.
    let username: String?
    let password: Digest?
    /// Whether the engine accepts the passwords of both AWSCURRENT and AWSPREVIOUS after a built-in rotation.
    let keepsPreviousPassword: Bool

    /// - Returns: Nil if the version cannot be decrypted.
    init?(_ version: ValueHistory.Version) {
        guard let value = version.value else { return nil }
        let fields = ValueField.all(in: value, isStringList: version.isStringList)
        func member(_ name: String) -> SecretBytes? { fields.first { $0.path == name }?.text }
        func text(_ name: String) -> String? { member(name)?.withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }
        whole = Self.digest(value)
        parts = Set(
            fields.filter { !$0.isConnectionDetail }.flatMap { Self.confidentialParts(of: $0.text) }
                .filter { $0.count >= Self.partByteCountMin }.map(Self.digest))
        username = text("username")
        password = member("password").map(Self.digest)
        keepsPreviousPassword = ["valkey", "redis"].contains(text("engine"))
    }

    func isRevealed(by known: ValueContent) -> Bool {
        whole == known.whole || !parts.isEmpty && parts.isSubset(of: known.parts)
    }

    /// Whether the two are logins of the alternating users `NAME` and `NAME_clone`.
    func alternates(with other: ValueContent) -> Bool {
        guard let username, let otherName = other.username else { return false }
        return username == otherName + "_clone" || otherName == username + "_clone"
    }

    private static func digest(_ text: SecretBytes) -> Digest {
        let trimmed = text.trimmed
        return SHA256.hash(trimmed.bytes)
    }

    /// Splits a text into lines, without comments and PEM's delimiters, and reduces a connection string to its
    /// password.
    private static func confidentialParts(of text: SecretBytes) -> [SecretBytes] {
        let lines = text.trimmed.split { $0 == UInt8(ascii: "\n") }
        return lines.compactMap { line in
            line.withUnsafeBytes { bytes in
                if lines.count > 1, bytes.starts(with: "-----".utf8) || bytes.first == UInt8(ascii: "#") { return nil }
                return (urlPassword(in: bytes) ?? passwordSetting(in: bytes)).map(SecretBytes.init) ?? line
            }
        }
    }

    /// Finds the password in `SCHEME://USER:PASSWORD@HOST`.
    private static func urlPassword(in bytes: UnsafeRawBufferPointer) -> Slice<UnsafeRawBufferPointer>? {
        guard let separator = bytes.firstRange(of: "://".utf8),
            let end = bytes[separator.upperBound...].lastIndex(of: UInt8(ascii: "@")),
            let colon = bytes[separator.upperBound..<end].firstIndex(of: UInt8(ascii: ":"))
        else { return nil }
        return bytes[(colon + 1)..<end]
    }

    /// Finds the password in `Host=db;Password=PASSWORD`, `host=db password=PASSWORD` or a URL's query.
    private static func passwordSetting(in bytes: UnsafeRawBufferPointer) -> Slice<UnsafeRawBufferPointer>? {
        let name = "password=".utf8
        return bytes.split { "; &?".utf8.contains($0) }.first { $0.starts(with: name) { $0 | 0x20 == $1 } }?
            .dropFirst(name.count)
    }
}
