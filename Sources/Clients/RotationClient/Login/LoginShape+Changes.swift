package import Crypto
internal import JSON
internal import ValueScanning

/// How a value differs from the login of another.
package enum LoginChange: Sendable {
    /// The login, or one of the members that hold it, cannot be read.
    case unreadable
    case server, user, password
    /// The login leaves the database out, so that a client would derive it from the user's name, which a rotation may
    /// change. Or a bare password's sibling names another database.
    case database
}

/// Compares the logins of two values, and carries one over to the other.
extension LoginShape {
    /// What one URL, or one group of members, says about the login.
    private struct Place {
        var engine: LoginEngine?
        var server: String?
        var user: String?
        var password: SecretBytes?
        var omitsDatabase = false

        func hasPassword(of other: Place) -> Bool {
            guard let password, let expected = other.password else { return password == nil && other.password == nil }
            return password.hasSameBytes(as: expected)
        }
    }

    /// The members that a JSON login is read from.
    private static let jsonMembers = ["engine", "host", "port", "dbname", "username", "password", "ssl", "masterarn"]

    package func holdsLogin(_ value: SecretBytes) -> Bool { mainPlace(in: value) != nil }

    /// Returns nil if `value` has the login of `current` in every place where that has it.
    package func loginChange(from current: SecretBytes, to value: SecretBytes) -> LoginChange? {
        guard let old = mainPlace(in: current), let new = mainPlace(in: value) else { return .unreadable }
        if let change = Self.change(from: old, to: new) { return change }
        guard form == .json || form == .members else { return nil }
        let (oldMembers, newMembers) = (NamedValues(membersOf: current), NamedValues(membersOf: value))
        for name in sources.urls + sources.userCopies {
            guard var expected = oldMembers?[name].map(Self.place(inMember:)) else { continue }
            guard let found = newMembers?[name].map(Self.place(inMember:)) else { return .unreadable }
            // A member that has fallen behind may catch up.
            if !expected.hasPassword(of: old), found.hasPassword(of: old) {
                (expected.user, expected.password) = (found.user, found.password)
            }
            if let change = Self.change(from: expected, to: found) { return change }
        }
        return nil
    }

    /// Returns nil if a bare password's sibling keeps its text, or says what the set-up has confirmed.
    package func change(ofSibling name: String, from current: SecretBytes, to value: SecretBytes) -> LoginChange? {
        let text = value.trimmed
        guard !text.hasSameBytes(as: current.trimmed) else { return nil }
        func isAny(of confirmed: String?...) -> Bool {
            confirmed.contains { $0.map { text.hasSameBytes(as: SecretBytes(utf8: $0)) } == true }
        }
        let server = writtenServer.flatMap(LoginServer.init)
        switch sources.names.first(where: { $0.value == name })?.key {
        case .username: return isAny(of: user) ? nil : .user
        case .dbname: return isAny(of: database) ? nil : .database
        case .port: return isAny(of: server?.port.map { String($0) }) ? nil : .server
        case .host: return isAny(of: sources.names[.port] == nil ? writtenServer : server?.host) ? nil : .server
        case .address:
            guard let parts = try? DatabaseURL(value).parts else { return .unreadable }
            guard parts.writtenServer == writtenServer else { return .server }
            guard writtenUser(of: parts) ?? user == user else { return .user }
            return sources.names[.dbname] != nil || parts.database == (try? DatabaseURL(current))?.parts.database
                || parts.database == database ? nil : .database
        case .password, .engine, .sslmode, nil: return nil
        }
    }

    /// Returns `value` with the login of `current`; `current` itself if nothing else differs, or `value` has no place
    /// for the login.
    ///
    /// For the same server and pair of users, only the user and the password change. The database and the options of
    /// another login would not fit, so that one is replaced as a whole.
    package func keepingLogin(of current: SecretBytes, in value: SecretBytes) -> SecretBytes {
        if let old = mainPlace(in: current), let password = old.password, let new = mainPlace(in: value),
            new.user == old.user || new.user == old.user.map(DatabaseLogin.otherUser),
            let written = try? write(user: old.user, password: password, into: value),
            loginChange(from: current, to: written) == nil
        {
            return written
        }
        guard form == .json || form == .members, let kept = SecretObject(current.withoutByteOrderMark),
            case .object(let members)? = SecretObject(value.withoutByteOrderMark)?.json
        else { return current }
        let names =
            (form == .json ? Self.jsonMembers : sources.names.values.sorted()) + sources.urls + sources.userCopies
        var object = SecretObject()
        for member in members where !names.contains(member.name) || kept.json[member.name] != nil {
            object.set(member.name, member.value)
        }
        for name in names { if let member = kept.json[name] { object.set(name, member) } }
        return object.text.hasSameBytes(as: kept.text) ? current : object.text
    }

    private static func change(from old: Place, to new: Place) -> LoginChange? {
        guard old.server == new.server, old.engine?.defaultPort == new.engine?.defaultPort else { return .server }
        // The two users of a pair have different passwords, and a rotated password is the likelier mistake.
        guard old.user == new.user || old.user.map(DatabaseLogin.otherUser) == new.user else { return .user }
        guard new.hasPassword(of: old) else { return .password }
        guard old.user == new.user else { return .user }
        return new.omitsDatabase && !old.omitsDatabase ? .database : nil
    }

    private func mainPlace(in value: SecretBytes) -> Place? {
        guard let (user, password) = credentials(in: value) else { return nil }
        var place = Place()
        switch form {
        case .url: place = Self.place(inMember: value)
        case .password: break
        case .members:
            guard let parts = NamedValues(membersOf: value).flatMap({ try? sources.parts(in: $0) }) else { return nil }
            place = Self.place(of: parts)
        case .json:
            guard let login = SecretObject(value.withoutByteOrderMark).map({ DatabaseLogin($0) }) else { return nil }
            (place.engine, place.server) = (login.engine, login.server?.description.lowercased())
            place.omitsDatabase = login.engine == .postgres && !login.isRedshift && login.database == nil
        }
        (place.user, place.password) = (user, password)
        return place
    }

    /// A member that repeats the login is a URL, or the user's name.
    private static func place(inMember text: SecretBytes) -> Place {
        (try? DatabaseURL(text)).map { place(of: $0.parts) } ?? Place(user: text.trimmed.unwipedString)
    }

    private static func place(of parts: LoginParts) -> Place {
        var server = parts.server
        if server?.port == nil { server?.port = parts.engine?.defaultPort }
        return Place(
            engine: parts.engine, server: server?.description.lowercased() ?? parts.writtenServer, user: parts.user,
            password: parts.password, omitsDatabase: parts.omitsDatabase)
    }
}
