internal import API
internal import ByteCodec
internal import Crypto
package import State

/// The name of a parameter in its one spelling: with a slash before each level. `foo` and `/foo` are the same parameter.
package struct ParameterName: Hashable, Sendable {
    /// Why a text is no name.
    enum Fault: Error {
        case malformed
        case notQualified
        case endsWithSlash
    }

    /// What the API takes. Only shorter names can be created.
    static let byteCountMax = 2_049
    static let slash = UInt8(ascii: "/")
    /// Of a level, and of a label.
    static let characters = CharacterSet128(CharacterSet128.alphanumerics + "_.-")

    package let path: String

    init(_ text: String) throws(Fault) {
        var (last, hasLevels) = (UInt8(0), false)
        for byte in text.utf8 {
            guard byte == Self.slash ? last != Self.slash : Self.characters.contains(byte) else { throw .malformed }
            (last, hasLevels) = (byte, hasLevels || byte == Self.slash)
        }
        guard last != 0 else { throw .malformed }
        guard last != Self.slash else { throw .endsWithSlash }
        guard !hasLevels || text.utf8.first == Self.slash else { throw .notQualified }
        path = hasLevels ? text : "/" + text
    }

    var levelCount: Int { path.utf8.count { $0 == Self.slash } }
    /// As lists show it: a name of one level has no slash.
    package var shown: String { levelCount == 1 ? String(path.dropFirst()) : path }

    /// Whether the first level begins with a word, in any case.
    func begins(with word: String) -> Bool { path.utf8.dropFirst().starts(with: word.utf8) { $0 | 0x20 == $1 } }
}

/// A level of the hierarchy. The parameter `/a` is not below the path `/a`.
package struct ParameterPath: Hashable, Sendable {
    /// With its last slash: what the names below it begin with.
    package let prefix: String

    /// - Returns: Nil for a text that is no path, or a reserved one.
    package init?(_ text: String) {
        guard text.utf8.first == ParameterName.slash else { return nil }
        prefix = text.utf8.last == ParameterName.slash ? text : text + "/"
        guard prefix != "/" else { return }
        guard let name = try? ParameterName(String(prefix.dropLast())), !name.begins(with: "aws"), !name.begins(with: "ssm") else { return nil }
    }

    func contains(_ name: ParameterName, isRecursive: Bool) -> Bool {
        name.path.utf8.starts(with: prefix.utf8) && (isRecursive || !name.path.utf8.dropFirst(prefix.utf8.count).contains(ParameterName.slash))
    }
}

/// A parameter of some account, whether it exists or not.
package struct ParameterID: Hashable, Sendable {
    /// A longer name is cut and hashed in its key, which LMDB limits to 511 bytes.
    private static let keyNameBytesMax = 480
    /// How much of such a name its key keeps.
    static let keptByteCount = keyNameBytesMax - 1 - 2 * Digest.byteCount

    package let account: AccountID
    package let name: ParameterName

    package var resource: ResourceKey { ResourceKey(account: account, name: name.path) }
    package func arn(in scope: ARNScope) -> String { scope.parameterARN(account: account, name.path) }

    /// Account, then the name, so that a walk over an account goes by name. Behind the account a key is ASCII.
    var key: ShortBytes {
        ShortBytes { key in
            let path = name.path
            let bytes = path.utf8.span.bytes
            key.write(account)
            guard bytes.byteCount > Self.keyNameBytesMax else { return key.write(raw: bytes) }
            key.write(raw: bytes.extracting(first: Self.keptByteCount))
            key.write(raw: Array(("~" + SHA256.hash(bytes).hex).utf8))
        }
    }

    /// What the keys of all names with that start begin with. For a very long start, other keys may begin so, too.
    static func keys(of account: AccountID, startingWith start: String) -> [UInt8] {
        StateKeys.account(account).array + start.utf8.prefix(keptByteCount)
    }
}

extension ARNScope {
    /// - Parameter path: With its first slash.
    func parameterARN(account: AccountID, _ path: String) -> String {
        let fields = ["arn:", partition, ":ssm:", region, ":", account.description, ":parameter", path]
        // Each read makes one, and interpolation would grow the text several times.
        var arn = ""
        arn.reserveCapacity(64 + path.utf8.count)
        for field in fields { arn += field }
        return arn
    }
}
