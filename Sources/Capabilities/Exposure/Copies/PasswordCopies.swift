internal import Crypto
internal import JSON
internal import Rotation
internal import RotationClient
internal import ValueScanning

/// Finds one password of a login in other values, and judges by what surrounds it whether it is the same login.
struct PasswordCopies {
    /// A password of this length is in another value by design. A shorter one may be a word such as `postgres`.
    static let longByteCountMin = 12
    /// See ``PasswordCopy/isGuessable``.
    private static let unguessableByteCountMin = 20

    /// What stands beside the password.
    private struct Evidence {
        var namesUser = false
        var namesOtherUser = false
        var namesServer = false
        /// Whether it is certainly something else: another engine's password, or part of a longer one.
        var isOtherPassword = false
        /// Whether it is a variable such as `POSTGRES_PASSWORD`, which has its application's user and server.
        var isNamedForDatabase = false
        var isURL = false
    }

    let password: SecretBytes
    let age: PasswordCopy.Age
    /// The current login, which supplies the user and the server.
    let login: DatabaseLogin
    let shape: LoginShape
    /// The name of the secret that has the login.
    let owner: String

    var isGuessable: Bool { password.count < Self.unguessableByteCountMin }
    private var isLong: Bool { password.count >= Self.longByteCountMin }

    /// - Parameter siblings: Returns the variables in the value's folder that may belong to it as a bare password.
    func copies(in value: CurrentValue, fields: [ValueField], siblings: () throws -> NamedValues) rethrows
        -> [PasswordCopy]
    {
        var members: NamedValues?
        return try fields.compactMap { field in
            let member = field.path.isEmpty ? nil : field.path
            guard !isRuledOut(member, of: value.name) else { return nil }
            let evidence = try evidence(in: field.text, named: member ?? value.name) {
                guard member != nil else { return try siblings() }
                members = members ?? NamedValues(fields.map { ($0.path, $0.text) })
                return members ?? NamedValues([])
            }
            guard let evidence else { return nil }
            var copy = PasswordCopy(name: value.name, arn: value.arn, member: member, age: age)
            copy.isCertain = isCertain(evidence, in: value)
            copy.isGuessable = isGuessable
            copy.canFollow =
                copy.isCertain && evidence.isURL && evidence.namesUser && member == nil && value.record != nil
                && value.name.folder == owner.folder
            return copy.isCertain || age == .current ? copy : nil
        }
    }

    /// Whether the rotation writes that place itself, or the operator has said that it is no copy.
    private func isRuledOut(_ member: String?, of name: String) -> Bool {
        if shape.isNotCopy(name, member: member) { return true }
        guard name == owner else { return false }
        guard let member else { return true }
        return shape.writtenSources.changedNames(includingUser: false).contains(member)
            || shape.sources.ignored.contains {
                member == $0 || member.hasPrefix($0 + ".") || member.hasPrefix($0 + "[")
            }
    }

    private func isCertain(_ evidence: Evidence, in value: CurrentValue) -> Bool {
        let administrator = shape.administrator ?? login.object.string("masterarn")
        let isAdministrator = [value.name, value.arn].contains(administrator)
        // Another user keeps its password through a rotation. Only the set-up asks whether it is an alias.
        if evidence.isOtherPassword || evidence.namesOtherUser && (age != .current || isAdministrator) { return false }
        let isNear = isSameApplication(value.name)
        if evidence.namesServer || isNear && (isLong || evidence.isNamedForDatabase) { return true }
        // Every new development database with `postgres` as both would otherwise look outdated.
        return evidence.namesUser && (age != .ended || isLong || isNear)
    }

    /// Whether the name is in the owner's folder, or in one above or below it. The top level has no such relatives.
    func isSameApplication(_ name: String) -> Bool {
        let (own, other) = (
            owner.folder.trimmingPrefix("/"), String(name.trimmingPrefix("ssm:")).folder.trimmingPrefix("/")
        )
        return own == other || !own.isEmpty && !other.isEmpty && (own.hasPrefix(other) || other.hasPrefix(own))
    }

    // MARK: Evidence

    /// Returns nil if the text does not have the password.
    private func evidence(in text: SecretBytes, named name: String, variables: () throws -> NamedValues) rethrows
        -> Evidence?
    {
        var forms: [SecretBytes] = []
        text.forEachDecoding(depth: CurrentValue.decodingDepth) { form, _ in
            if form.contains(password) { forms.append(form) }
        }
        guard !forms.isEmpty else { return nil }
        if let parts = try? DatabaseURL(text).parts {
            guard parts.password?.trimmed.hasSameBytes(as: password) == true else { return coincidence }
            var evidence = evidence(of: parts)
            evidence.isURL = true
            return evidence
        }
        guard !forms.contains(where: { $0.trimmed.hasSameBytes(as: password) }) else {
            return try evidence(ofVariable: name, among: variables)
        }
        let placed = forms.filter(hasPasswordInPlace)
        guard !placed.isEmpty else { return coincidence }
        let hosts = [login.server, shape.writtenServer.flatMap(LoginServer.init)].compactMap { $0?.host }
        func names(_ words: [String]) -> Bool { placed.contains { form in words.contains(where: form.hasWord) } }
        return Evidence(namesUser: names(users), namesServer: names(hosts))
    }

    /// A long password is worth listing wherever it occurs.
    private var coincidence: Evidence? { isLong ? Evidence(isOtherPassword: true) : nil }

    private var users: [String] { login.user.map { [$0, DatabaseLogin.otherUser(than: $0)] } ?? [] }

    private func evidence(of written: LoginParts) -> Evidence {
        var parts = written
        // The engine supplies the port that an address leaves out.
        parts.engine = parts.engine ?? login.engine
        let namesUser = login.user.map(parts.namesUser) == true
        let namesServer = shape.isSameDatabase(parts, as: login)
        return Evidence(
            namesUser: namesUser, namesOtherUser: parts.user != nil && !namesUser, namesServer: namesServer,
            isOtherPassword: !namesServer && parts.engine.flatMap { login.engine?.speaksLike($0) } == false)
    }

    private func evidence(ofVariable name: String, among variables: () throws -> NamedValues) rethrows -> Evidence? {
        let leaf = name.dropFirst(name.folder.count).lowercased()
        guard isLong || ["pass", "pw", "secret", "auth"].contains(where: leaf.contains) else {
            let words = users + [login.database, login.engine?.rawValue].compactMap { $0 }
            return words.contains { password.hasSameBytes(as: SecretBytes(utf8: $0)) } ? nil : Evidence()
        }
        var evidence = Evidence()
        if LoginSources.isNamedLikePassword(name) {
            let variables = try variables()
            do {
                evidence = self.evidence(of: try LoginSources(password: name, among: variables).parts(in: variables))
            } catch {
                evidence.isOtherPassword = error == .otherEngine
            }
        }
        evidence.isNamedForDatabase =
            !evidence.namesOtherUser
            && ["db", "data", "sql", "pg", "postgres", "maria", "redis", "valkey"].contains(where: leaf.contains)
        return evidence
    }

    /// Whether the password stands by itself in a longer text. A short one must also follow the user and a colon, as in
    /// a URL or `.pgpass`, or a key such as `password=`.
    private func hasPasswordInPlace(_ text: SecretBytes) -> Bool {
        text.hasOccurrence(of: password) { before, after in
            guard after.first?.isWordCharacter != true else { return false }
            guard !isLong else { return true }
            let start = String(decoding: before.suffix(128), as: UTF8.self)
            if users.contains(where: { start.hasSuffix($0 + ":") }) || start.hasSuffix("//:") {
                return after.first != UInt8(ascii: ":")
            }
            let key = start.reversed().drop(while: " \t'\"=:>".contains).reversed()
            return key.count < start.count && LoginSources.isNamedLikePassword(String(key.suffix(8)))
        }
    }
}

extension SecretBytes {
    /// Bounds the work on a repetitive value.
    private static let occurrencesMax = 64

    fileprivate func hasWord(_ word: String) -> Bool {
        hasOccurrence(of: SecretBytes(utf8: word)) {
            $0.last?.isWordCharacter != true && $1.first?.isWordCharacter != true
        }
    }

    /// Whether `test` accepts what precedes and follows an occurrence of `part`. Too many occurrences count as accepted.
    fileprivate func hasOccurrence(
        of part: SecretBytes, where test: (Slice<UnsafeRawBufferPointer>, Slice<UnsafeRawBufferPointer>) -> Bool
    ) -> Bool {
        withUnsafeBytes { bytes in
            part.withUnsafeBytes { part in
                var start = 0
                for _ in 0..<Self.occurrencesMax {
                    guard !part.isEmpty, let range = bytes[start...].firstRange(of: part) else { return false }
                    if test(bytes[..<range.lowerBound], bytes[range.upperBound...]) { return true }
                    start = range.upperBound
                }
                return true
            }
        }
    }
}

extension UInt8 {
    fileprivate var isWordCharacter: Bool { isDigit || isLowercase || isUppercase || self == UInt8(ascii: "_") }
}
