internal import Crypto
internal import ValueScanning

/// Names the variables that make up one login. They are members of the rotated secret, or its sibling secrets.
package struct LoginSources: Equatable, Sendable {
    package enum Part: String, CaseIterable, Sendable {
        case password, username, host, port, dbname, engine, sslmode
        /// A URL without a password, such as Spring's `spring.datasource.url`.
        case address

        /// How the variable's ``NamedValues/key(of:)`` ends, in order of preference.
        fileprivate var suffixes: [String] {
            switch self {
            case .password: ["password", "passwd", "pass", "pwd", "pw"]
            case .username: ["username", "user", "login"]
            case .host: ["host", "hostname", "server", "address", "addr"]
            case .port: ["port"]
            case .dbname: ["database", "dbname", "databasename", "db", "name"]
            case .engine: ["engine", "connection", "dialect", "adapter", "driver", "type", "client"]
            case .sslmode: ["sslmode"]
            case .address: ["url", "uri", "jdbcurl", "dsn"]
            }
        }
    }

    /// How many logins are looked for in one value. With the next limit, it bounds the work on a value of any writer.
    package static let loginsMax = 32
    private static let partByteCountMax = 1_024

    package var names: [Part: String] = [:]
    /// The members that repeat the user's name and so change with it: `DB_USER` beside `DB_USERNAME`, or a URL without
    /// a password.
    package var userCopies: [String] = []
    /// The members that are URLs with this login's user and password, and so change with it.
    package var urls: [String] = []
    /// The members that the set-up has left out on purpose, such as a copy of the password that may go stale.
    package var ignored: [String] = []

    package init() {}

    /// The names whose values a rotation changes, if it changes the user too.
    package func changedNames(includingUser: Bool) -> [String] {
        (includingUser ? userNames : []) + [names[.password]].compactMap { $0 } + urls
    }

    /// Leaves a member out of the login. A password takes the members for its user along.
    package mutating func ignore(_ member: String) {
        guard !member.contains(",") else { return }
        if member == names[.password] { (names, userCopies) = ([:], []) }
        urls.removeAll { $0 == member }
        userCopies.removeAll { $0 == member }
        if !ignored.contains(member) { ignored.append(member) }
    }

    var userNames: [String] { [names[.username]].compactMap { $0 } + userCopies }

    /// The members that name the user or the address for the password, including a URL beside a host.
    func namesBesidePassword(in members: NamedValues) -> [String] {
        userNames + Part.address.suffixes.compactMap { suffix in prefix.flatMap { members.name(withKey: $0 + suffix) } }
    }

    /// Whether a member's name suggests a user of this login or of any database, as `DB_USER_READ` and `PGUSER` do.
    func mayNameUser(_ name: String) -> Bool {
        let key = NamedValues.key(of: name)
        guard let range = Part.username.suffixes.lazy.compactMap({ key.firstRange(of: $0) }).first else { return false }
        let start = String(key[..<range.lowerBound])
        return !start.isEmpty && (Self.suggestsDatabase(start) || LoginEngine(mentionedIn: start) != nil)
            || prefix.map { $0.isEmpty ? start.isEmpty : start.hasPrefix($0) } == true
    }

    /// Returns a member that seems to belong to this login by its name, but that the sources do not know.
    func newMember(in members: NamedValues) -> String? {
        guard let password = names[.password] else { return nil }
        let found = LoginSources(password: password, among: members)
        let known = Set(Array(names.values) + userCopies + ignored)
        return (found.userNames + [Part.host, .port, .dbname, .address].compactMap { found.names[$0] }).first {
            !known.contains($0)
        }
    }

    /// Reads the login.
    package func parts(in values: NamedValues) throws(LoginRefusal) -> LoginParts {
        func required(_ name: String) throws(LoginRefusal) -> SecretBytes {
            guard let value = values[name] else { throw LoginRefusal(.form, "\(name) is missing or empty.") }
            return value
        }
        func text(_ part: Part) -> String? { names[part].flatMap { values[$0] }?.trimmed.unwipedString }
        for (part, name) in names
        where part != .password && part != .address && values[name]?.count ?? 0 > Self.partByteCountMax {
            throw LoginRefusal(.form, "\(name) is longer than \(Self.partByteCountMax) bytes.")
        }
        var parts = LoginParts()
        if let name = names[.address] ?? urls.first {
            let value = try required(name)
            do { parts = try DatabaseURL(value).parts } catch { throw error.about(name) }
        }
        for part in [Part.username, .host] { _ = try names[part].map(required) }
        if let host = text(.host) {
            let bracketed = LoginServer.isIPv6(host[...]) ? "[\(host)]" : host
            let port = LoginServer(bracketed)?.port == nil ? text(.port) : nil
            do { try parts.setServer(bracketed + (port.map { ":" + $0 } ?? "")) } catch {
                throw error.about(names[.host] ?? "")
            }
        }
        if let name = names[.password] { parts.password = try required(name).withoutFinalLineBreak }
        if let engine = text(.engine), LoginEngine.isOtherEngine(mentionedIn: engine) { throw .otherEngine }
        parts.engine =
            parts.engine ?? [text(.engine), prefix].lazy.compactMap { $0.flatMap(LoginEngine.init(mentionedIn:)) }.first
            ?? LoginEngine.allCases.first { $0.defaultPort == parts.server?.port }
        parts.user = text(.username) ?? parts.user ?? parts.engine?.defaultUser
        parts.database = text(.dbname) ?? parts.database
        parts.tls = text(.sslmode).flatMap(TLSMode.init(sslMode:)) ?? parts.tls
        return parts
    }

    /// What the keys of the login's variables begin with, such as `db`.
    private var prefix: String? { names[.password].flatMap(Self.prefix) }

    static func prefix(ofPassword name: String) -> String? {
        let key = NamedValues.key(of: name)
        return Part.password.suffixes.first(where: key.hasSuffix).map { String(key.dropLast($0.count)) }
    }
}

/// Finds logins by the names of their variables.
extension LoginSources {
    package static func isNamedLikePassword(_ name: String) -> Bool { prefix(ofPassword: name) != nil }

    /// Whether a secret can belong to the login of a bare password, by its name alone.
    package static func mayBeSibling(_ name: String, ofPassword password: String) -> Bool {
        guard let prefix = prefix(ofPassword: password) else { return false }
        return Part.allCases.flatMap(\.suffixes).contains { prefix + $0 == NamedValues.key(of: name) }
    }

    /// Finds the variables whose names begin like that of the password.
    package init(password: String, among values: NamedValues) {
        names[.password] = password
        guard let prefix else { return }
        for part in Part.allCases where part != .password {
            // A bare NAME is the application's.
            names[part] =
                part.suffixes.lazy.filter { prefix + $0 != "name" }
                .compactMap { values.name(withKey: prefix + $0) }.first
        }
        if let name = names[.username], let user = values[name] {
            userCopies = Part.username.suffixes.compactMap { values.name(withKey: prefix + $0) }
                .filter { $0 != name && values[$0]?.hasSameBytes(as: user) == true }
        }
        if let name = names[.address], let value = values[name] {
            let url = try? DatabaseURL(value)
            if names[.host] != nil || url == nil || url?.parts.password != nil { names[.address] = nil }
        }
    }

    /// Returns the logins among the values. A URL joins an earlier login that has its user and password. A database URL
    /// that is refused counts as a login, so that no other is taken for the only one.
    package static func logins(in values: NamedValues) -> [LoginSources] {
        var logins: [(sources: LoginSources, login: DatabaseLogin?)] = []
        // The function's variable separates names by commas.
        let entries = values.names.filter { !$0.contains(",") }.compactMap { name in values[name].map { (name, $0) } }
        for (name, value) in entries
        where logins.count < loginsMax && isNamedLikePassword(name) && !ConnectionString.matches(value) {
            // Laravel's way to write that there is no password.
            guard !value.hasSameBytes(as: SecretBytes(utf8: "null")) else { continue }
            let sources = LoginSources(password: name, among: values)
            let parts = try? sources.parts(in: values)
            if parts?.engine != nil || sources.isNamedForDatabase {
                logins.append((sources, parts.map { DatabaseLogin($0) }))
            }
        }
        for (name, value) in entries {
            guard let scheme = URLScheme.text(of: value.trimmed),
                scheme == URLScheme.ecto || LoginEngine(mentionedIn: scheme) != nil
            else { continue }
            let parts = try? DatabaseURL(value).parts
            guard parts == nil || parts?.password != nil else { continue }
            let index = logins.firstIndex { $0.login.map { parts?.user != nil && parts?.mayBe($0) == true } == true }
            guard index != nil || logins.count < loginsMax else { continue }
            if index == nil { logins.append((LoginSources(), parts.map { DatabaseLogin($0) })) }
            var (sources, login) = logins[index ?? logins.count - 1]
            // The first URL names the server, and one whose user has no pooler's suffix leads to the database itself.
            let isDirect = sources.names.isEmpty && parts?.user?.count ?? .max < login?.user?.count ?? 0
            sources.urls.insert(name, at: isDirect ? 0 : sources.urls.count)
            if isDirect { login = parts.map { DatabaseLogin($0) } }
            logins[index ?? logins.count - 1] = (sources, login)
        }
        return logins.map(\.sources)
    }

    /// Whether the password's name alone suggests a database.
    var isNamedForDatabase: Bool {
        prefix.map { $0.isEmpty || Self.suggestsDatabase($0) } == true
    }

    private static func suggestsDatabase(_ prefix: String) -> Bool {
        ["db", "database", "datasource", "sql", "rds"].contains(where: prefix.hasSuffix)
    }
}

/// The value of the function's variable, such as `password=DB_PASSWORD,host=DB_HOST,url=DATABASE_URL`.
extension LoginSources: LosslessStringConvertible {
    package init?(_ text: String) {
        for entry in text.split(separator: ",") {
            let key = entry.prefix { $0 != "=" }
            let name = String(entry.dropFirst(key.count + 1))
            guard !name.isEmpty else { return nil }
            switch (key, Part(rawValue: String(key))) {
            case ("url", _): urls.append(name)
            case ("user", _): userCopies.append(name)
            case ("ignored", _): ignored.append(name)
            case (_, let part?) where names[part] == nil: names[part] = name
            default: return nil
            }
        }
    }

    package var description: String {
        let parts = Part.allCases.compactMap { part in names[part].map { "\(part)=\($0)" } }
        let lists = [("user", userCopies), ("url", urls), ("ignored", ignored)]
        return (parts + lists.flatMap { key, names in names.map { "\(key)=\($0)" } }).joined(separator: ",")
    }
}

extension SecretBytes {
    /// A bare password that was stored with `echo` or an editor ends with a line break.
    var withoutFinalLineBreak: SecretBytes {
        slice(0..<count - withUnsafeBytes { $0.reversed().prefix { $0.isLineBreak }.count })
    }
}
