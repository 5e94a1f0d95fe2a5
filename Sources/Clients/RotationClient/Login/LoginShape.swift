internal import CommandLine
package import Crypto
internal import JSON
internal import ValueScanning

/// How a secret holds a database login, and what the set-up has confirmed about it. A function keeps this in its
/// variables, where a writer of the secret cannot change it.
package struct LoginShape: Equatable, Sendable {
    package enum Form: String, CaseIterable, Sendable {
        /// The JSON of AWS's templates.
        case json
        case url
        /// Some members of a JSON object that holds a whole environment.
        case members
        /// A bare password. Its server and user are confirmed once, since following its siblings would let a writer of
        /// `DB_HOST` receive the password.
        case password
    }

    package let form: Form
    /// Members of the secret; for a bare password, the names of its sibling secrets.
    package var sources = LoginSources()
    /// This, the user and the database fill in what the value does not say.
    package var engine: LoginEngine?
    package var user: String?
    package var database: String?
    /// The server to connect to. It holds only while the value, or its siblings, still have ``writtenServer``.
    package var server: LoginServer?
    package var writtenServer: String?
    /// The login's server, and then the other addresses that the operator has confirmed to be the same database. Nil for
    /// a plain JSON login and for a set-up of 0.13.0, whose URL members follow at any address.
    package var addresses: [String]?
    /// Replaces the value's own mode.
    package var tls: TLSMode?
    /// The name of the administrator's secret. It replaces a JSON login's `masterarn`.
    package var administrator: String?
    package var followers: LoginFollowers?
    /// The secrets, parameters and members that have the password, but are not this login. Sorted; a member follows a `#`.
    package var notCopies: [String] = []

    package init(form: Form) { self.form = form }

    /// The sibling secrets of a bare password.
    package var siblings: [String] {
        form == .password ? LoginSources.Part.allCases.compactMap { sources.names[$0] } : []
    }

    /// The other secrets that the function reads.
    package var readSecrets: [String] { siblings + (administrator.map { [$0] } ?? []) }

    /// Whether the operator has ruled out that member, or the whole secret or parameter.
    package func isNotCopy(_ name: String, member: String?) -> Bool {
        notCopies.contains(name) || member.map { notCopies.contains("\(name)#\($0)") } == true
    }

    /// Whether one write can change the user together with the password.
    package var canChangeUser: Bool {
        form != .password && (form != .members || sources.names[.password] == nil || sources.names[.username] != nil)
    }

    // MARK: Reading

    package func read(_ value: SecretBytes) throws(LoginRefusal) -> DatabaseLogin {
        var login = form == .json ? DatabaseLogin(try Self.object(in: value)) : try complete(try parts(in: value))
        guard tls != .off || login.tls ?? .off == .off else { throw .demandsTLS }
        login.tls = tls
        return login
    }

    /// Reads only the user and the password, for a version whose server may be outdated.
    package func credentials(in value: SecretBytes) -> (user: String?, password: SecretBytes)? {
        guard form == .json else {
            return (try? parts(in: value)).flatMap { parts in parts.password.map { (user(of: parts), $0) } }
        }
        let login = (try? Self.object(in: value)).map { DatabaseLogin($0) }
        return login?.password.map { (login?.user, $0) }
    }

    private func parts(in value: SecretBytes) throws(LoginRefusal) -> LoginParts {
        switch form {
        case .url: return try DatabaseURL(value).parts
        case .json, .members: return try sources.parts(in: try Self.members(of: value))
        case .password:
            guard !ConnectionString.matches(value), NamedValues(membersOf: value) == nil else {
                throw LoginRefusal(.form, "The value is no longer a bare password.")
            }
            var parts = LoginParts()
            parts.password = value.withoutFinalLineBreak
            return parts
        }
    }

    /// Returns the user that `parts` names in so many words. The engine's default does not count.
    package func writtenUser(of parts: LoginParts) -> String? {
        sources.names[.username] == nil && parts.user == parts.engine?.defaultUser ? nil : parts.user
    }

    private func user(of parts: LoginParts) -> String? {
        writtenUser(of: parts) ?? user ?? (engine ?? parts.engine)?.defaultUser
    }

    private func complete(_ written: LoginParts) throws(LoginRefusal) -> DatabaseLogin {
        var parts = written
        parts.engine = engine ?? parts.engine
        parts.user = user(of: parts)
        parts.database = parts.database ?? database
        guard parts.password?.count ?? 0 > 0 else { throw LoginRefusal(.form, "The login has no password.") }
        guard parts.engine != nil else {
            throw LoginRefusal(.engine, "Nothing says which kind of server the password is for.")
        }
        guard server == nil || form == .password || parts.writtenServer == writtenServer else {
            throw Self.changedServer
        }
        guard server ?? parts.server != nil else {
            let cause = parts.writtenServer ?? writtenServer == nil ? "no host" : "a socket or several hosts"
            throw LoginRefusal(.host, "The login has \(cause), and a rotation needs the address of the primary server.")
        }
        guard parts.user != nil else { throw LoginRefusal(form == .url ? .form : .user, "The login has no user.") }
        // Plans and errors show both, so neither may be something else that was misread, such as another login.
        guard parts.user?.contains("://") != true,
            !["://", ";", "&", "="].contains(where: (parts.database ?? "").contains)
        else {
            throw LoginRefusal(.form, "The login's user or database looks like a URL or a list of options.")
        }
        return DatabaseLogin(parts, at: server)
    }

    /// Reads the administrator's secret, which is a JSON login or a URL. Nothing of the rotated login applies to it.
    package static func administrator(in value: SecretBytes) throws(LoginRefusal) -> (login: DatabaseLogin, form: Form)
    {
        let form: Form = ConnectionString.matches(value) && NamedValues(membersOf: value) == nil ? .url : .json
        return (try LoginShape(form: form).read(value), form)
    }

    private static func object(in value: SecretBytes) throws(LoginRefusal) -> SecretObject {
        guard let object = SecretObject(value.withoutByteOrderMark) else { throw notAnObject }
        return object
    }

    private static func members(of value: SecretBytes) throws(LoginRefusal) -> NamedValues {
        guard let members = NamedValues(membersOf: value) else { throw notAnObject }
        return members
    }

    private static let notAnObject = LoginRefusal(.form, "The secret does not hold a JSON object.")

    package static let changedServer = changed("server")

    private static func changed(_ part: String) -> LoginRefusal {
        LoginRefusal(.form, "The login's \(part) has changed since the rotation was set up.")
    }

    // MARK: Checking

    /// Fails if a rotation would now miss what the application reads: the siblings name another server or user, or the
    /// login's members are no longer the confirmed ones.
    package func check(_ value: SecretBytes, siblings: NamedValues) throws(LoginRefusal) {
        let login = try read(value)
        if form == .password {
            let parts = try sources.parts(in: siblings)
            guard parts.writtenServer == writtenServer else { throw Self.changedServer }
            guard user(of: parts) == user else { throw Self.changed("user") }
            guard parts.database ?? (sources.names[.dbname] == nil ? database : nil) == database else {
                throw Self.changed("database")
            }
        } else if form != .url, !variables.isEmpty {
            let members = try Self.members(of: value)
            let moved = movedURLs(in: value)
            if let name = sources.urls.first(where: {
                !moved.contains($0) && url(named: $0, in: members, of: login) == nil
            }) {
                throw LoginRefusal(.form, "The member \(name) is no longer a URL with this login.")
            }
            if let name = sources.newMember(in: members) {
                throw LoginRefusal(
                    .form, "The member \(name) is new, and may name another server or user for this login.")
            }
        }
    }

    /// Returns the members that are URLs with the login's user and password, and that the sources do not know.
    package func newURLs(in members: NamedValues, of login: DatabaseLogin) -> [String] {
        // The function's variable separates names by commas.
        members.names.filter {
            !$0.contains(",") && !(sources.urls + sources.ignored).contains($0)
                && url(named: $0, in: members, of: login) != nil
        }
    }

    // MARK: Writing

    /// The sources, with the fixed names of a JSON login.
    package var writtenSources: LoginSources {
        var sources = sources
        if form == .json { sources.names = [.username: "username", .password: "password"] }
        return sources
    }

    /// Returns the value with another password, and with another user unless that is nil. Every other byte stays.
    package func write(user: String?, password: SecretBytes, into value: SecretBytes) throws(LoginRefusal)
        -> SecretBytes
    {
        let written =
            switch form {
            case .url: try DatabaseURL(value).writing(user: user, password: password)
            case .password: value.replacing([(0..<value.withoutFinalLineBreak.count, password)])
            // Strict JSON parsers refuse a byte order mark.
            case .json: try writeMembers(user: user, password: password, into: value.withoutByteOrderMark)
            case .members: try writeMembers(user: user, password: password, into: value)
            }
        guard let result = credentials(in: written), result.password.hasSameBytes(as: password),
            user ?? result.user == result.user
        else { throw Self.unwritable }
        return written
    }

    private static let unwritable = LoginRefusal(
        .form,
        "The value cannot hold the new login. Check which characters the function's settings allow in a password.")

    private func writeMembers(user: String?, password: SecretBytes, into value: SecretBytes) throws(LoginRefusal)
        -> SecretBytes
    {
        let (object, members) = (try Self.object(in: value), try Self.members(of: value))
        var old = LoginParts()
        (old.user, old.password) = (credentials(in: value)?.user, credentials(in: value)?.password)
        var texts: [String: SecretBytes] = [:]
        if let name = writtenSources.names[.password] { texts[name] = password }
        var urlNames = sources.urls
        if let user, user != old.user {
            for name in writtenSources.userNames where members[name]?.trimmed.unwipedString == old.user?.trimmed {
                texts[name] = SecretBytes(utf8: user)
            }
            if let login = try? read(value) {
                urlNames += userURLs(in: members, of: login).filter { isSameDatabase($0.parts, as: login) }.map(\.name)
            }
        }
        let moved = movedURLs(in: value)
        for name in urlNames where !moved.contains(name) {
            guard let url = members[name].flatMap({ try? DatabaseURL($0) }),
                url.parts.password == nil || url.parts.user != nil && url.parts.mayBe(DatabaseLogin(old))
            else { continue }
            let text =
                url.parts.user == old.user
                ? url.writing(user: user, password: password) : url.following(user: user, password: password)
            guard let written = try? DatabaseURL(text).parts, written.password?.hasSameBytes(as: password) != false
            else { throw Self.unwritable }
            texts[name] = text
        }
        guard case .object(let all) = object.json else { throw Self.notAnObject }
        let layout = JSONLayout(value)
        return value.replacing(
            zip(all, layout.children(at: layout.rootStart)).compactMap { member, place in
                texts[member.name].map { (place.value, JSONValue.secret($0).serialized) }
            })
    }

    /// The members that have left the confirmed addresses. A rotation leaves them alone.
    private func movedURLs(in value: SecretBytes) -> [String] {
        addresses == nil ? [] : unconfirmedMembers(in: value, alternates: false)
    }

    private func url(named name: String, in members: NamedValues, of login: DatabaseLogin) -> DatabaseURL? {
        members[name].flatMap { try? DatabaseURL($0) }.flatMap {
            $0.parts.user != nil && $0.parts.mayBe(login) ? $0 : nil
        }
    }
}
