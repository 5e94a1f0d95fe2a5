internal import Crypto
internal import LMDB
internal import Rotation
internal import RotationClient
internal import Secrets
internal import State
internal import ValueScanning

/// The logins that one secret has, and has had. It compares passwords, not versions, since edits add versions too.
struct KnownLogins {
    /// One search for each password, beginning with the current one.
    private(set) var searches: [PasswordCopies] = []
    private(set) var hasPassedCheck = false
    /// The logins of the secret's own versions, by version ID.
    private(set) var ownAges: [String: PasswordCopy.Age] = [:]
    private(set) var versionIDs: Set<String> = []

    /// While the current value is not the bound login, the last version with that login stands for it. Otherwise a
    /// pasted value would let a waiting rotation begin, and its retry would end the copies after the rollback.
    init(of record: SecretRecord, _ rotating: RotatingLogin, shape: LoginShape, isPlanned: Bool, in store: StateStore)
        throws
    {
        let whole = try store.environment.read { txn in try ValueHistory(record, in: store, txn) }
        versionIDs = Set(whole.versions.map(\.id))
        let binding = isPlanned ? nil : rotating.binding
        func ownLogin(in version: ValueHistory.Version) -> DatabaseLogin? {
            guard let login = version.value.flatMap({ try? shape.read($0) }) else { return nil }
            return binding.map { login.isAs($0.user) && login.isAt($0.server) } == false ? nil : login
        }
        let earlier = binding == nil ? [] : whole.versions.filter { !$0.isPending }
        guard let current = (earlier + whole.versions.filter(\.isCurrent)).last(where: { ownLogin(in: $0) != nil }),
            let login = ownLogin(in: current), let password = login.password?.trimmed, password.count > 0
        else { return }
        func add(_ password: SecretBytes, _ age: PasswordCopy.Age) {
            guard searches.count < LoginUse.passwordCountMax, password.count > 0,
                !searches.contains(where: { $0.password.hasSameBytes(as: password) })
            else { return }
            searches.append(PasswordCopies(password: password, age: age, login: login, shape: shape, owner: whole.name))
        }
        add(password, .current)
        defer {
            for version in whole.versions {
                guard let password = version.value.flatMap(shape.credentials)?.password.trimmed,
                    let search = searches.first(where: { $0.password.hasSameBytes(as: password) })
                else { continue }
                ownAges[version.id] = search.age
            }
        }
        guard let passedAt = rotating.passedAt else { return }
        // A version that was written after the last working login may be a guess.
        let own = Self.versions(
            of: login, shape, among: whole.versions.filter { $0.id == current.id || $0.createdAt <= passedAt })
        let checked = own.last { $0.version.createdAt <= passedAt && (!$0.version.isPending || $0.version.isCurrent) }
        hasPassedCheck = checked?.password.hasSameBytes(as: password) == true
        if rotating.keepsCurrentLogin {
            var history = ValueHistory(
                arn: whole.arn, account: whole.account, name: whole.name, versions: own.map(\.version))
            history.logins = try store.rotations.loginHistory(of: record.key)
            history.logins.shape = shape
            let logins = Array(ValueLogin.all(in: current, of: history).prefix(1))
            for previous in ValueLogin.previous(to: logins, in: history) { add(previous.password, .previous) }
        } else if let other = own.last(where: {
            !$0.version.isPending && $0.version.value.flatMap(shape.credentials)?.user != login.user
        }) {
            // The users have alternated earlier, and a function for one user never changes the other's password.
            add(other.password, .previous)
        }
        for (version, password) in own.reversed() where !version.isPending {
            add(password, .ended)
            ownAges[version.id] = .ended
        }
    }

    /// Leaves out the versions with another user or server, such as a URL that was pasted by mistake. An edit that
    /// keeps the password only gives the server another name.
    private static func versions(of login: DatabaseLogin, _ shape: LoginShape, among versions: [ValueHistory.Version])
        -> [(version: ValueHistory.Version, password: SecretBytes)]
    {
        var servers = [login.server].compactMap { $0 }
        var own: [(version: ValueHistory.Version, password: SecretBytes)] = []
        for version in versions.reversed() {
            guard let value = version.value, let (user, password) = shape.credentials(in: value),
                user.map(login.isAs) == true
            else { continue }
            if let other = try? shape.read(value), let server = other.server, !servers.contains(where: other.isAt) {
                guard own.last?.password.hasSameBytes(as: password.trimmed) == true else { continue }
                servers.append(server)
            }
            own.append((version, password.trimmed))
        }
        return own.reversed()
    }
}

extension DatabaseLogin {
    fileprivate func isAs(_ other: String) -> Bool { user == other || user == Self.otherUser(than: other) }

    fileprivate func isAt(_ other: LoginServer) -> Bool {
        server?.description.lowercased() == other.description.lowercased()
    }
}
