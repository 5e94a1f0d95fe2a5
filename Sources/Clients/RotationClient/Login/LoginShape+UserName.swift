package import Crypto
internal import Encodings
internal import ValueScanning

/// What an application's client fills in by itself, so that its login can differ from that of the rotation.
package struct ClientDefaults: Equatable, Sendable {
    /// PostgreSQL's clients take the user's name for a missing database.
    package var omitsDatabase = false
    /// Whether a URL omits it. The application is then unlikely to name its database elsewhere.
    package var urlOmitsDatabase = false
    /// For MySQL's C library, `localhost` means the socket, on which the server may choose another account.
    package var mayUseSocket = false

    package init() {}
}

/// Finds what else depends on the user's name, and so must change with it or be refused.
extension LoginShape {
    private static let userOptions = ["user", "username", "user id", "uid"]

    package func clientDefaults(in value: SecretBytes) throws(LoginRefusal) -> ClientDefaults {
        let login = try read(value)
        let urls = try places(in: value, of: login).map(\.parts)
        var defaults = ClientDefaults()
        defaults.urlOmitsDatabase = urls.contains(where: \.omitsDatabase)
        defaults.omitsDatabase =
            defaults.urlOmitsDatabase || login.engine == .postgres && !login.isRedshift && login.database == nil
        // With a server of its own, the set-up has accepted that the application's way stays untested.
        let isServerGiven = server != nil && server?.description != writtenServer
        let hasHostVariable = form == .json || sources.names[.host] != nil
        let isHostLocal =
            hasHostVariable && login.engine?.speaksLike(.mysql) == true && login.server?.isLocalhost == true
        defaults.mayUseSocket = !isServerGiven && (isHostLocal || urls.contains(where: \.mayUseSocket))
        return defaults
    }

    /// Fails if a rotation would change a member that may be for another database, or miss one that names the user.
    package func checkOtherPlaces(in value: SecretBytes, alternates: Bool) throws(LoginRefusal) {
        let places = try membersAtOtherAddresses(in: value, alternates: alternates)
        guard places.isEmpty else { throw .otherAddresses(places) }
        let members = alternates ? try staleUserMembers(in: value) : []
        guard members.isEmpty else { throw .staleUser(in: members) }
    }

    /// Returns the members that ``checkOtherPlaces(in:alternates:)`` refuses. They count as copies of the login.
    package func unconfirmedMembers(in value: SecretBytes, alternates: Bool) -> [String] {
        let moved = (try? membersAtOtherAddresses(in: value, alternates: alternates)) ?? []
        return moved.map(\.name) + (alternates ? (try? staleUserMembers(in: value)) ?? [] : [])
    }

    /// Fails if a client would take the name of the other user for its database.
    package func checkURLsNameDatabase(in value: SecretBytes) throws(LoginRefusal) {
        guard let place = try places(in: value, of: try read(value)).first(where: \.parts.omitsDatabase) else { return }
        throw form == .url ? .noDatabase : .noDatabase.about(place.name)
    }

    /// Fails if the login's URL and its member for the user disagree, since drivers differ in which one they prefer.
    package func checkUsersAgree(in value: SecretBytes) throws(LoginRefusal) {
        guard form == .members, let name = sources.names[.address], let member = sources.names[.username],
            let members = NamedValues(membersOf: value), let url = urls(named: [name], in: members).first?.parts,
            let user = url.user, user != url.engine?.defaultUser, user != (try read(value).user)
        else { return }
        throw LoginRefusal(.value, "\(name) names another user than \(member). Remove the user from that URL.")
    }

    /// Returns the URLs without a password that name the user, and so change with it.
    package func userURLs(in members: NamedValues, of login: DatabaseLogin) -> [LoginPlace] {
        urls(named: membersWithoutOwnPassword(in: members), in: members).filter { _, url in
            url.password == nil && url.engine.map { login.engine?.speaksLike($0) } == true
                && login.user.map(url.namesUser) == true
        }
    }

    /// Returns the members that seem to name the user for this login's password, but that a rotation cannot change.
    package func staleUserMembers(in value: SecretBytes) throws(LoginRefusal) -> [String] {
        guard let members = NamedValues(membersOf: value), let user = try read(value).user else { return [] }
        let known = Set(writtenSources.changedNames(includingUser: true))
        return membersWithoutOwnPassword(in: members).filter { name in
            guard !known.contains(name), let text = members[name]?.trimmed, (try? DatabaseURL(text)) == nil else {
                return false
            }
            return text.hasSameBytes(as: SecretBytes(utf8: user))
                ? writtenSources.mayNameUser(name) : Self.hasUserOption(text, user)
        }
    }

    /// The URLs by which the application logs in.
    private func places(in value: SecretBytes, of login: DatabaseLogin) throws(LoginRefusal) -> [LoginPlace] {
        if form == .url { return [("", withEngine(try DatabaseURL(value).parts))] }
        guard let members = NamedValues(membersOf: value) else { return [] }
        // A member for the database completes the URL that it stands beside.
        let address = sources.names[.dbname] == nil ? sources.names[.address].map { [$0] } : nil
        return urls(named: sources.urls + (address ?? []), in: members)
            + userURLs(in: members, of: login).filter { $0.name != sources.names[.address] }
    }

    /// The members with which an application may combine this login's password. Empty unless that is a member itself.
    private func membersWithoutOwnPassword(in members: NamedValues) -> [String] {
        guard form != .password, let password = writtenSources.names[.password] else { return [] }
        let others = members.names.filter { $0 != password && LoginSources.isNamedLikePassword($0) }
        let taken = Set(
            sources.ignored
                + others.flatMap { LoginSources(password: $0, among: members).namesBesidePassword(in: members) }
        ).subtracting(sources.names.values)
        return members.names.filter { !taken.contains($0) }
    }

    /// Searches a connection string, or Java's options, for `user=NAME`. One with a password is a copy instead.
    private static func hasUserOption(_ text: SecretBytes, _ user: String) -> Bool {
        let text = text.lowercased
        guard !["password", "pwd="].contains(where: { text.contains(SecretBytes(utf8: $0)) }) else { return false }
        let ended = SecretBytes("", text, " ")
        return userOptions.contains { option in
            [" ", "&", ";", ","].contains { ended.contains(SecretBytes(utf8: "\(option)=\(user.lowercased())\($0)")) }
        }
    }
}

extension LoginRefusal {
    package static let noDatabase = LoginRefusal(
        .value,
        "The URL names no database, so PostgreSQL's clients take the user's name for it, and that changes with "
            + "alternating users. Add the database to the URL, as in postgres://HOST/DATABASE.")

    fileprivate static func staleUser(in members: [String]) -> LoginRefusal {
        LoginRefusal(
            .value,
            "The user's name is also in \(members.prefix(LoginSources.loginsMax).joined(separator: ", ")), where a "
                + "rotation cannot change it. Remove it there, so that the application takes it from the login's member.",
            members: members)
    }
}
