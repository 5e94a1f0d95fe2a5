package import Crypto

/// A value that a rotation would rewrite, with the address that it names.
package typealias LoginPlace = (name: String, parts: LoginParts)

/// The same user and password at another address may be a pooler, a replica or an unrelated server. Only the operator
/// knows which, so a rotation rewrites such a URL only if ``addresses`` has its address.
extension LoginShape {
    /// Whether `parts` leads to the database of `login`, which this shape has read.
    package func isSameDatabase(_ parts: LoginParts, as login: DatabaseLogin) -> Bool {
        (ownAddresses(of: login) + confirmedAddresses(of: login)).contains { parts.isAt($0) }
    }

    /// The other addresses of the login's database. What was confirmed for one server does not hold for another.
    package func confirmedAddresses(of login: DatabaseLogin) -> [String] {
        guard let confirmedFor = addresses?.first.flatMap(LoginServer.init), let engine = login.engine,
            login.server?.mayBe(confirmedFor, engine) == true
        else { return [] }
        return Array((addresses ?? []).dropFirst())
    }

    /// Adds `others` to the addresses that were confirmed for the login's server.
    package mutating func confirm(addresses others: [String], of login: DatabaseLogin) {
        var seen: Set<String> = []
        addresses = ([login.server?.description ?? ""] + confirmedAddresses(of: login) + others).filter {
            seen.insert($0).inserted
        }
    }

    /// Returns the members that a rotation would change, although nothing says that they are for the login's database.
    package func membersAtOtherAddresses(in value: SecretBytes, alternates: Bool) throws(LoginRefusal) -> [LoginPlace] {
        guard form == .json || form == .members, let members = NamedValues(membersOf: value) else { return [] }
        let login = try read(value)
        var places = urls(named: sources.urls, in: members) + (alternates ? userURLs(in: members, of: login) : [])
        // If a URL was chosen, the password's own host is not the one that the rotation connects to.
        if let name = sources.names[.password], sources.names[.host] ?? sources.names[.address] == nil,
            let parts = try? LoginSources(password: name, among: members).parts(in: members), parts.writtenServer != nil
        {
            places.append((name, parts))
        }
        return places.filter { !isSameDatabase($0.parts, as: login) }
    }

    /// Returns the login of each URL member that a rotation rewrites although its address is not confirmed.
    package func loginsAtUnconfirmedAddresses(in value: SecretBytes) -> [(name: String, login: DatabaseLogin)] {
        guard addresses == nil, let places = try? membersAtOtherAddresses(in: value, alternates: false) else {
            return []
        }
        return places.filter { $0.parts.server != nil }.map { ($0.name, DatabaseLogin($0.parts)) }
    }

    func urls(named names: [String], in members: NamedValues) -> [LoginPlace] {
        names.compactMap { name in members[name].flatMap { try? (name, withEngine(DatabaseURL($0).parts)) } }
    }

    /// Replaces a guessed engine by the confirmed one.
    func withEngine(_ parts: LoginParts) -> LoginParts {
        var parts = parts
        if parts.isEngineGuessed { parts.engine = engine ?? parts.engine }
        return parts
    }

    private func ownAddresses(of login: DatabaseLogin) -> [String] {
        [login.server?.description, writtenServer].compactMap { $0 }
    }
}

extension LoginRefusal {
    /// Its ``members`` are the addresses to confirm.
    package static func otherAddresses(_ places: [LoginPlace]) -> LoginRefusal {
        var seen: Set<String> = []
        let list = places.prefix(LoginSources.loginsMax)
        return LoginRefusal(
            .address,
            "The login is also used at another address: "
                + list.map { "\($0.name) names \($0.parts.address)" }.joined(separator: ", ")
                + ". A new password works there only if that is the same database, such as a pooler or a replica.",
            members: list.map(\.parts.address).filter { seen.insert($0).inserted })
    }
}
