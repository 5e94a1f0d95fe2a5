internal import Crypto
internal import ValueScanning

/// One version of a value, prepared for comparison with another.
final class ValueContent {
    private let whole: Digest
    private let fields: [ValueField]
    /// Lazy, since most comparisons are decided by `whole` or by the login.
    private lazy var fingerprints = ValueFingerprints(fields)
    /// The database logins in the value, whatever their shape.
    let logins: [ValueLogin]
    /// The members of a JSON login, which may be for any kind of service.
    let username: String?
    let password: Digest?
    /// Whether the engine accepts the passwords of both AWSCURRENT and AWSPREVIOUS after a built-in rotation.
    let keepsPreviousPassword: Bool

    /// - Returns: Nil if the version cannot be decrypted.
    init?(_ version: ValueHistory.Version, of history: ValueHistory) {
        guard let value = version.value else { return nil }
        let fields = ValueField.all(in: value, isStringList: version.isStringList)
        func member(_ name: String) -> SecretBytes? { fields.first { $0.path == name && !$0.isName }?.text }
        func text(_ name: String) -> String? { member(name)?.withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }
        whole = Self.digest(value)
        let logins = ValueLogin.all(in: version, of: history)
        self.logins = logins
        self.fields = fields.flatMap { $0.separatingPasswords(of: logins) }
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
        hasSamePassword(as: other) || other.logins.contains { login in logins.contains(where: login.hasSamePassword) }
            || fingerprints.isPartlyContained(in: other.fingerprints)
            || other.fingerprints.isPartlyContained(in: fingerprints)
            || password == nil && logins.isEmpty && fingerprints.mayHideCredential(sharedWith: other.fingerprints)
    }

    /// Whether this version has the login's password, in a login of its own or, if it has none, in any other form.
    func hasPassword(of login: ValueLogin) -> Bool {
        guard logins.isEmpty else { return logins.contains(where: login.hasSamePassword) }
        return ValueFingerprints([ValueField(path: "password", text: login.password)]).isContained(in: fingerprints)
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
