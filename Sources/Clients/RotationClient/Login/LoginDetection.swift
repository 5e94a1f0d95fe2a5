package import Crypto
internal import ValueScanning

/// Tells from a value and its name whether it may have a database's password. A set-up can be told the server of any
/// password, so this accepts more than a set-up finds by itself.
package enum LoginDetection {
    private static let databases = Vocabulary("db database datasource sql rds pg pgbouncer")
    private static let credentials = Vocabulary("pass pwd secret auth cred login token")
    /// How the part of a name before `PASSWORD` ends if no database can be meant.
    private static let otherServices = """
        smtp mail mailer emailhost imap ldap ldapbind ftp ssh amqp rabbitmq mqtt kafka sasl registry docker basicauth \
        key keystore truststore cert pfx
        """.split(separator: " ")

    /// - Parameter name: The name of a secret, parameter, variable or file. A member follows its secret after a slash.
    package static func mayBeLogin(_ value: SecretBytes, named name: String) -> Bool {
        guard let members = NamedValues(membersOf: value) else { return isLoginText(value.trimmed, named: name) }
        if namesEngine(value) { return true }
        return members.names.contains { member in
            members[member].map { isLoginText($0.trimmed, named: "\(name)/\(member)") } == true
        }
    }

    /// Whether the value is a JSON login with a database's engine. That counts more than a name like `mail`.
    package static func namesEngine(_ value: SecretBytes) -> Bool {
        guard let members = NamedValues(membersOf: value), members["password"] != nil else { return false }
        return members["engine"].flatMap { LoginEngine(mentionedIn: $0.unwipedString) } != nil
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
        if let service = LoginSources.prefix(ofPassword: name.filter { $0 != "/" }) {
            guard !name.lowercased().hasSuffix("bypass") else { return false }
            return service.hasSuffix("valkey") || !otherServices.contains { service.hasSuffix($0) }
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
