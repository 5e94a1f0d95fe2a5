internal import AgentConfig
internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import RotationClient
internal import SecretReader
internal import ValueScanning

/// Keeps the variables of one login together.
extension SecretVariables {
    /// The variables that a login's secret has values for, whether or not another source wins.
    struct Login {
        let entry: Entry
        let password: String
        /// The variables that name the user.
        var users: [String] = []
        let alternates: Bool
    }

    func logins(in versions: FetchedVersions) -> [Login] {
        offers.compactMap { name, entry in
            guard let reference = entry.soleReference, let version = try? versions.version(of: reference) else {
                return nil
            }
            let rotating = version.rotatingValue
            guard
                rotating.map({ $0.shape.form != .url && reference.member == $0.passwordMember })
                    ?? (reference.member == "password" && version.isLogin)
            else { return nil }
            var login = Login(entry: entry, password: name, alternates: rotating?.alternates == true)
            let members = rotating.map { Set($0.userMembers).subtracting($0.shape.sources.urls) } ?? ["username"]
            login.users = offers.filter {
                $0.entry.sourceARNs == [version.arn] && $0.entry.soleReference?.member.map(members.contains) == true
            }.map(\.name)
            if reference.member == nil { login.users = loginNames(beside: name, [.username]) }
            return login
        }
    }

    /// Refuses a password that would reach the program with another user than its own, now or after a rotation.
    func checkLogins(in versions: FetchedVersions) throws(ClientFailure) {
        let logins = logins(in: versions)
        try checkUsers(besides: Set(logins.flatMap(\.users)), in: versions)
        for login in logins {
            // A bare password's user is a secret of its own.
            let isBare = login.entry.soleReference?.member == nil
            let users = offers.filter {
                login.users.contains($0.name) && (isBare || $0.entry.sourceARNs == login.entry.sourceARNs)
            }
            guard let user = users.first?.name else { continue }
            let hasUser = users.contains(where: isInEffect)
            let isMixed =
                isInEffect((login.password, login.entry))
                ? values[login.password] != nil && !hasUser
                : login.alternates && users.contains { values[$0.name] != nil && isInEffect($0) }
            guard isMixed else { continue }
            func source(_ name: String) -> String {
                values[name] == nil ? "is already set" : "is \(winners[name]?.origin ?? "")"
            }
            let advice = [user, login.password].first { values[$0] == nil }.map { "unset \($0), or set both yourself" }
            throw ClientFailure(
                "\(user) and \(login.password) are not of one login: \(user) \(source(user)), and \(login.password) \(source(login.password)); "
                    + (advice ?? "take both from one secret"))
        }
        // A folder's JSON login arrives as a whole, but the program need not read it.
        let given = offers.filter { values[$0.name] != nil && $0.entry.kind != .listed && isInEffect($0) }
        let references = given.flatMap(\.entry.references)
        try versions.requireUsers(of: references, among: references)
    }

    /// Refuses an alternating user that is read without its password, beside an inherited one.
    private func checkUsers(besides pairedUsers: Set<String>, in versions: FetchedVersions) throws(ClientFailure) {
        for (user, entry) in winners where values[user] != nil && !pairedUsers.contains(user) {
            guard let reference = entry.soleReference, let member = reference.member,
                let version = try? versions.version(of: reference), let login = version.rotatingValue, login.alternates,
                login.userMembers.contains(member), !login.shape.sources.urls.contains(member),
                let stored = login.passwordMember,
                let password = inheritedNames.first(where: {
                    values[$0] == nil && LoginSources.mayBeSibling(user, ofPassword: $0)
                })
            else { continue }
            throw ClientFailure(
                ("\(password) is already set, but \(user) changes with each rotation; "
                    + "take the password from \(version.name)#\(stored), or set both yourself").asOneLine)
        }
    }

    /// Whether the program inherits another server or user than the stored one for this password's variable.
    func hasOwnServerOrUser(beside password: String) -> Bool {
        loginNames(beside: password, [.username, .host, .port]).contains { name in
            // A bare PORT is more likely the program's own.
            name != "PORT" && values[name] == nil
                && inheritedValue(name).map { winners[name]?.value.isAlike($0) == false } == true
        }
    }

    /// Hides what is left of an outer run's login, if this run replaces a part of it from another secret.
    mutating func hideRestOfOuterLogins() {
        let outerValues = NamedValues(
            outerNames.compactMap { name in EnvironmentVariables.secret(name).map { (name, $0) } })
        for password in outerValues.names where LoginSources.isNamedLikePassword(password) {
            let login = LoginSources(password: password, among: outerValues).names
            let isReplaced = [LoginSources.Part.password, .username, .host].contains { part in
                // A host that is named explicitly is another way to the same login, such as a replica.
                guard let name = login[part], let entry = winners[name], part != .host || entry.kind != .explicit else {
                    return false
                }
                return outerValues[name]?.hasSameBytes(as: entry.value) == false
                    && !entry.sourceARNs.contains(where: outerRun.hasReadLogin)
            }
            if isReplaced { hiddenNames.formUnion(login.values) }
        }
    }

    /// The secrets from which the passwords, users and hosts come.
    var loginARNs: [String] {
        let stored = storedValues
        return stored.names.filter(LoginSources.isNamedLikePassword)
            .flatMap { LoginSources(password: $0, among: stored).names.values }.flatMap {
                winners[$0]?.sourceARNs ?? []
            }
    }

    /// The value that each variable has unless an inherited one wins.
    var storedValues: NamedValues { NamedValues(winners.map { ($0.key, $0.value.value) }) }

    func loginNames(beside password: String, _ parts: [LoginSources.Part]) -> [String] {
        let names = LoginSources(password: password, among: storedValues).names
        return parts.compactMap { names[$0] }
    }
}

extension FetchedVersion {
    /// Letter case counts, since an imported `.env` file may have `USERNAME`, `PASSWORD` and its own `PORT`.
    var isLogin: Bool {
        let names = Set((try? members())?.map(\.name) ?? [])
        return names.contains("password") && !names.isDisjoint(with: ["engine", "username", "host"])
    }
}
