internal import Crypto
internal import ValueScanning

/// One version of a value, prepared for comparison with another.
final class ValueContent {
    private let whole: Digest
    private let fields: [ValueField]
    /// Lazy, since most comparisons are decided by `whole` or by the login.
    private lazy var fingerprints = ValueFingerprints(fields)
    /// The members of a database secret.
    let username: String?
    let password: Digest?
    /// Whether the engine accepts the passwords of both AWSCURRENT and AWSPREVIOUS after a built-in rotation.
    let keepsPreviousPassword: Bool

    /// - Returns: Nil if the version cannot be decrypted.
    init?(_ version: ValueHistory.Version) {
        guard let value = version.value else { return nil }
        let fields = ValueField.all(in: value, isStringList: version.isStringList)
        func member(_ name: String) -> SecretBytes? { fields.first { $0.path == name && !$0.isName }?.text }
        func text(_ name: String) -> String? { member(name)?.withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }
        whole = Self.digest(value)
        self.fields = fields
        username = text("username")
        password = member("password").map(Self.digest)
        keepsPreviousPassword = ["valkey", "redis"].contains(text("engine"))
    }

    /// Whether this version has all that is confidential in `known`, or nothing else that is confidential.
    func isRevealed(by known: ValueContent) -> Bool {
        whole == known.whole || fingerprints.isContained(in: known.fingerprints)
            || known.fingerprints.isContained(in: fingerprints)
    }

    /// Whether `other` has text of this version that is not known to be harmless.
    func survives(in other: ValueContent) -> Bool {
        hasSamePassword(as: other) || fingerprints.isPartlyContained(in: other.fingerprints)
            || other.fingerprints.isPartlyContained(in: fingerprints)
            || password == nil && fingerprints.mayHideCredential(sharedWith: other.fingerprints)
    }

    func hasSamePassword(as other: ValueContent) -> Bool { password != nil && password == other.password }

    /// Whether the two are logins of the alternating users `NAME` and `NAME_clone`.
    func alternates(with other: ValueContent) -> Bool {
        guard let username, let otherName = other.username else { return false }
        return username == otherName + "_clone" || otherName == username + "_clone"
    }

    private static func digest(_ text: SecretBytes) -> Digest {
        let trimmed = text.trimmed
        return SHA256.hash(trimmed.bytes)
    }
}
