package import Crypto
internal import ValueScanning

/// Tells from a value and its name whether it may have a database's password. A set-up can be told the server of any
/// password, so this accepts more than a set-up finds by itself.
package enum LoginDetection {
    private static let databases = Vocabulary("db database datasource sql rds pg pgbouncer")
    private static let credentials = Vocabulary("pass pwd secret auth cred login token")
    /// The words that stand before `PASSWORD` in a name if no database is meant.
    private static let otherServices = """
        smtp mail email gmail mailer emailhost imap ldap ldapbind ftp sftp ssh amqp rabbitmq mqtt kafka sasl registry \
        docker basicauth key keystore truststore cert pfx
        """.split(separator: " ")

    /// - Parameter name: The name of a secret, parameter, variable or file. A member follows its secret after a slash.
    package static func mayBeLogin(_ value: SecretBytes, named name: String) -> Bool {
        guard let members = NamedValues(membersOf: value) else { return isLoginText(value.trimmed, named: name) }
        if !passwordsBesideEngine(among: members).isEmpty { return true }
        return members.names.contains { member in
            members[member].map { isLoginText($0.trimmed, named: "\(name)/\(member)") } == true
        }
    }

    /// Returns the names of the passwords whose siblings show a set-up the database's engine, by a setting, a URL or a
    /// port. That counts more than a name like `mail`.
    package static func passwordsBesideEngine(among values: NamedValues) -> [String] {
        LoginSources.logins(in: values).compactMap {
            (try? $0.parts(in: values))?.engine == nil ? nil : $0.names[.password]
        }
    }

    /// Whether `part` stands where a template's result has a database's password.
    package static func mayBeLogin(_ part: SecretBytes, within text: SecretBytes) -> Bool {
        let folded = text.lowercased
        let words = LoginEngine.allCases.flatMap(\.schemes) + ["ecto:", "database", "datasource", "db_", "pgpass"]
        guard words.contains(where: { folded.contains(SecretBytes(utf8: $0)) }) else { return false }
        // A filter may have escaped the part.
        let isVerbatim = text.contains(part)
        return text.split(whereSeparator: \.isLineBreak).contains { line in
            line.withUnsafeBytes { SettingNames.mentionsPassword($0) || $0.has("://") && $0.has("@") }
                && (!isVerbatim || line.contains(part))
        }
    }

    private static func isLoginText(_ text: SecretBytes, named name: String) -> Bool {
        if let scheme = URLScheme.text(of: text) {
            return (scheme == URLScheme.ecto || LoginEngine(mentionedIn: scheme) != nil)
                && (text.contains(byte: UInt8(ascii: "@")) || text.withUnsafeBytes(SettingNames.mentionsPassword))
        }
        // Laravel writes `null` for no password.
        guard text.count > 0, !text.hasSameBytes(as: SecretBytes(utf8: "null")) else { return false }
        if LoginSources.isNamedLikePassword(name) {
            // Only whole words count, since `hockey` is no key.
            let words = Array(name.split(separator: "/").joined(separator: "_").utf8).withUnsafeBytes { bytes in
                SettingNames.words(in: bytes).map { String(decoding: $0, as: UTF8.self) }
            }
            let services = words.indices.compactMap { LoginSources.prefix(ofPassword: words[$0...].joined()) }
            return !name.lowercased().hasSuffix("bypass") && !services.contains { otherServices.contains($0[...]) }
        }
        // Names like `DB_PASSWORD_RO`, `REDIS_AUTH` and `orders-db`.
        return Array((name.split(separator: "/").last ?? "").utf8).withUnsafeBytes { leaf in
            let isDatabase = SettingNames.words(in: leaf).map {
                databases.contains($0) || LoginEngine(mentionedIn: String(decoding: $0, as: UTF8.self)) != nil
            }
            return isDatabase.contains(true) && credentials.occurs(in: leaf)
                || isDatabase.last == true && text.count >= 8
        }
    }
}
