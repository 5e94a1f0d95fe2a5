internal import API
internal import ByteCodec
internal import Crypto
package import State

/// A parameter name in canonical form, with a slash before each level. `foo` and `/foo` are the same parameter.
package struct ParameterName: Hashable, Sendable {
    /// Why a string is not a valid name.
    package enum ParseError: Error {
        case malformed
        case notQualified
        case endsWithSlash
    }

    /// The longest name that the API accepts. The limit for creating a parameter is lower.
    package static let byteCountMax = 2_049
    static let slash = UInt8(ascii: "/")
    /// The characters allowed in a level and in a label.
    static let characters = ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "_.-")

    package let path: String

    package init(_ text: String) throws(ParseError) {
        var previousByte = UInt8(0)
        var hasLevels = false
        for byte in text.utf8 {
            guard byte == Self.slash ? previousByte != Self.slash : Self.characters.contains(byte) else {
                throw .malformed
            }
            previousByte = byte
            hasLevels = hasLevels || byte == Self.slash
        }
        guard previousByte != 0 else { throw .malformed }
        guard previousByte != Self.slash else { throw .endsWithSlash }
        guard !hasLevels || text.utf8.first == Self.slash else { throw .notQualified }
        path = hasLevels ? text : "/" + text
    }

    var levelCount: Int { path.utf8.count { $0 == Self.slash } }
    /// The name as lists show it: a single-level name has no leading slash.
    package var displayName: String { levelCount == 1 ? String(path.dropFirst()) : path }

    /// Whether the first level begins with `lowercasePrefix`, ignoring case.
    func begins(with lowercasePrefix: String) -> Bool {
        path.utf8.dropFirst().starts(with: lowercasePrefix.utf8) { $0 | 0x20 == $1 }
    }
}

/// A path in the parameter hierarchy. The parameter `/a` is not under the path `/a`.
package struct ParameterPath: Hashable, Sendable {
    /// The path with a trailing slash, which is the prefix of all names under it.
    package let prefix: String

    /// - Returns: Nil if `text` is not a valid path or is reserved.
    package init?(_ text: String) {
        guard text.utf8.first == ParameterName.slash else { return nil }
        prefix = text.utf8.last == ParameterName.slash ? text : text + "/"
        guard prefix != "/" else { return }
        guard let name = try? ParameterName(String(prefix.dropLast())), !name.begins(with: "aws"),
            !name.begins(with: "ssm")
        else { return nil }
    }

    func contains(_ name: ParameterName, isRecursive: Bool) -> Bool {
        name.path.utf8.starts(with: prefix.utf8)
            && (isRecursive || !name.path.utf8.dropFirst(prefix.utf8.count).contains(ParameterName.slash))
    }
}

/// Identifies a parameter by account and name, whether or not it exists.
package struct ParameterID: Hashable, Sendable {
    /// Longer names are truncated and hashed in the row key, which LMDB limits to 511 bytes.
    private static let keyNameBytesMax = 480
    /// How many bytes of a truncated name the row key keeps.
    static let truncatedNameByteCount = keyNameBytesMax - 1 - 2 * Digest.byteCount

    package let account: AccountID
    package let name: ParameterName

    package init(account: AccountID, name: ParameterName) {
        self.account = account
        self.name = name
    }

    package var resource: ResourceKey { ResourceKey(account: account, name: name.path) }
    package func arn(in scope: ARNScope) -> String { scope.parameterARN(account: account, name.path) }

    /// The row key: the account, then the name, so that a scan of an account is ordered by name. Everything after the
    /// account is ASCII.
    var key: ShortBytes {
        ShortBytes { key in
            let path = name.path
            let bytes = path.utf8.span.bytes
            key.write(account)
            guard bytes.byteCount > Self.keyNameBytesMax else { return key.write(raw: bytes) }
            key.write(raw: bytes.extracting(first: Self.truncatedNameByteCount))
            key.write(raw: Array(("~" + SHA256.hash(bytes).hex).utf8))
        }
    }

    /// The row key prefix of all names that begin with `start`. If `start` is very long, other keys may have this
    /// prefix too.
    static func keyPrefix(of account: AccountID, startingWith start: String) -> [UInt8] {
        StateKeys.account(account).array + start.utf8.prefix(truncatedNameByteCount)
    }
}

extension ARNScope {
    /// - Parameter path: The name or path, with its leading slash.
    func parameterARN(account: AccountID, _ path: String) -> String {
        let fields = ["arn:", partition, ":ssm:", region, ":", account.description, ":parameter", path]
        // Every read builds an ARN, and interpolation would reallocate the string several times.
        var arn = ""
        arn.reserveCapacity(64 + path.utf8.count)
        for field in fields { arn += field }
        return arn
    }
}
