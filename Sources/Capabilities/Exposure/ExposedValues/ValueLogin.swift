internal import Crypto
internal import Rotation
internal import RotationClient
internal import ValueScanning

/// A database login in one version of a value, in any of the shapes that a rotation can change.
struct ValueLogin {
    /// The member that holds the password, by which the login is found in other versions. Empty for a whole value.
    let place: String
    let user: String?
    let password: SecretBytes
    let isValkey: Bool
    /// The members that are known to say only where and as whom to connect.
    let connectionMembers: [String]

    static func all(in version: ValueHistory.Version, of history: ValueHistory) -> [ValueLogin] {
        guard let value = version.value else { return [] }
        // A bare password does not say what it is for.
        let isValkey = history.logins.isValkey || history.logins.hasLostFunction && history.isNamedForValkey
        let shapes = [history.logins.shape, isValkey ? LoginShape(form: .password) : nil].compactMap { $0 }
        let rotated = shapes.compactMap { shape in
            shape.credentials(in: value).map {
                ValueLogin(
                    shape.form == .password ? LoginSources() : shape.writtenSources, user: $0.user,
                    password: $0.password,
                    isValkey: isValkey, isCertain: true)
            }
        }.prefix(1)
        return rotated + selfDescribing(in: value).filter { $0.place != rotated.first?.place }
    }

    private static func selfDescribing(in value: SecretBytes) -> [ValueLogin] {
        let found: [(LoginSources, LoginParts?)] =
            NamedValues(membersOf: value).map { members in
                LoginSources.logins(in: members).map { ($0, try? $0.parts(in: members)) }
            } ?? [(LoginSources(), try? DatabaseURL(value).parts)]
        return found.compactMap { sources, parts in
            guard let parts, let password = parts.password else { return nil }
            return ValueLogin(
                sources, user: parts.user, password: password, isValkey: parts.engine == .valkey,
                isCertain: parts.engine != nil && parts.writtenServer != nil)
        }
    }

    /// - Parameter isCertain: Whether more than the members' names shows that they are a database login.
    private init(_ sources: LoginSources, user: String?, password: SecretBytes, isValkey: Bool, isCertain: Bool) {
        place = sources.names[.password] ?? sources.urls.first ?? ""
        self.user = user
        self.password = password.trimmed
        self.isValkey = isValkey
        // Beside a placeholder for the password, the user's name may be a token.
        let hasRealPassword = password.count >= HarmlessText.confidentialByteCountMin
        connectionMembers =
            isCertain
            ? sources.names.filter { $0.key != .password && ($0.key != .username || hasRealPassword) }.map(\.value) : []
    }

    func hasSamePassword(as other: ValueLogin) -> Bool { password.hasSameBytes(as: other.password) }

    /// Returns the earlier logins that a database may accept beside the `current` ones: that of the other alternating
    /// user, and Valkey's second password.
    static func previous(to current: [ValueLogin], in history: ValueHistory) -> [ValueLogin] {
        guard !current.isEmpty else { return [] }
        let versions = history.versions.reversed().filter { !$0.isCurrent }.map { ($0, all(in: $0, of: history)) }
        let hasValkeyRotated = history.logins.isValkey || history.logins.hasLostFunction
        let currentPlaces = Set(current.map(\.place))
        var previous: [ValueLogin] = []
        for login in current {
            // A URL under a name like `host` is neither a JSON login nor a variable, so it counts only once it rotates.
            guard !DatabaseSecret.connectionMembers.contains(login.place) || history.logins.shape != nil else {
                continue
            }
            var isSearching = true
            for (version, logins) in versions {
                let earlier = login.predecessors(among: logins, currentPlaces: currentPlaces)
                if version.isPrevious { previous += earlier.filter { login.isValkey || $0.user != login.user } }
                // Edits move AWSPREVIOUS, so the last rotation may lie further back.
                guard isSearching else { continue }
                let replaced = earlier.filter {
                    login.isValkey
                        ? hasValkeyRotated : $0.user != nil && $0.user == login.user.map(DatabaseLogin.otherUser)
                }
                previous += replaced
                isSearching = replaced.isEmpty || history.mayNotHaveReachedDatabase(version)
            }
        }
        return previous
    }

    /// Returns what this login was in another version, unless its password is the same. It may have moved since.
    private func predecessors(among logins: [ValueLogin], currentPlaces: Set<String>) -> [ValueLogin] {
        logins.filter { other in
            let hasMoved = other.isValkey == isValkey && !currentPlaces.contains(other.place)
            return (other.place == place || hasMoved)
                && !(hasSamePassword(as: other) && (isValkey || user == other.user))
        }
    }
}

extension ValueHistory {
    /// Whether the version belongs to an unfinished rotation, or was rolled back.
    fileprivate func mayNotHaveReachedDatabase(_ version: Version) -> Bool {
        version.isPending || logins.isAbandoned(version: version.id)
            || versions.contains { $0.isCurrent && $0.createdAt < version.createdAt }
    }

    fileprivate var isNamedForValkey: Bool { ["redis", "valkey"].contains { name.lowercased().contains($0) } }
}
