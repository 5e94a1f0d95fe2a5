internal import CommandLine
internal import API
internal import Access
internal import IAM
internal import Identities
internal import Operator
internal import SignIn
internal import State

extension AccessQuery {
    /// Returns one caller for each role that the person is signed in to, newest first. A person without a session gets
    /// one in each account where they have a grant. If the principal is a person's session, returns only that one.
    /// Empty for any other principal.
    func personSessions(_ services: Services, in account: AccountID?) throws -> ([QueriedCaller], isSignedIn: Bool) {
        guard let settings = try services.state.store.signIn.settings() else { return ([], false) }
        if try principal.hasPrefix("arn:") || QueriedCaller.arn(ofName: principal, services, in: account) != nil {
            return try personSession(behind: try QueriedCaller(principal, services, in: account), settings, services)
        }
        var seenRoleARNs: Set<String> = []
        let sessions = try services.signIns(of: principal, in: account)
            .filter { seenRoleARNs.insert($0.role.arn).inserted }
            .map { try QueriedCaller(of: $0.person.attributes, $0.reference, inRole: $0.role.name, settings, services) }
        guard sessions.isEmpty, let person = assumedPerson(settings, at: services.now()) else {
            return (sessions, true)
        }
        let now = services.now().millisecondsSince1970 / 1_000
        let accounts = try (account.map { [$0] } ?? services.identities.accountIDs()).filter {
            try services.identities.account($0)?.identities.hasGrant(for: person.identity, at: now) == true
        }
        let assumedSessions = try accounts.map {
            try QueriedCaller(assuming: person, inRole: AccessGrant.roleName, of: $0, settings, services)
        }
        return (assumedSessions, false)
    }

    /// Finds the person behind a role session, which is how audit records and error messages name people.
    private func personSession(behind caller: QueriedCaller, _ settings: SignInSettings, _ services: Services) throws
        -> ([QueriedCaller], isSignedIn: Bool)
    {
        guard let name = caller.sessionName, case .role(_, let role)? = caller.principal.session?.source else {
            return ([], false)
        }
        let account = caller.account.basis.account
        let sourceIdentity = context.first { $0.key.lowercased() == "aws:sourceidentity" }?.value.first
        let signIns = try services.state.store.signIn.sessions(at: caller.now) {
            $0.person.name == sourceIdentity ?? name && $0.role.account == account
        }.sorted { $0.startedAt > $1.startedAt }
        // Only people can enter the shared role, so a sign-in to any role tells their teams. In another role, the
        // session may come from AssumeRole, where grants do not count.
        if let signIn = signIns.first(where: { $0.role.name == role }) ?? (caller.isInSharedRole ? signIns.first : nil),
            signIn.person.name == name
        {
            return (
                [try QueriedCaller(of: signIn.person.attributes, signIn.reference, inRole: role, settings, services)],
                true
            )
        }
        if sourceIdentity != nil, let signIn = signIns.first {
            let partition = services.scope.partition
            return ([caller.signedIn(as: signIn.person.attributes, signIn.reference, nil, partition: partition)], true)
        }
        let wasSignIn =
            sourceIdentity == name
            && caller.account.identities.signInRoleNames.contains(role)
        var query = self
        query.principal = name
        guard caller.isInSharedRole || wasSignIn || context["groups"] != nil,
            let person = query.assumedPerson(settings, at: caller.now)
        else { return ([], false) }
        return ([try QueriedCaller(assuming: person, inRole: role, of: account, settings, services)], false)
    }

    private var assumedGroups: [String] {
        context.filter { $0.key.lowercased().split(separator: ":").last == "groups" }.flatMap(\.value)
    }

    /// Returns a person without a session, with claims derived from the name and from `--context groups=`.
    func assumedPerson(_ settings: SignInSettings, at now: Timestamp) -> Person? {
        var token: [String: Claims.Value] = [
            "sub": .single(principal), "aud": .single(settings.clientId), "email": .single(principal),
            "email_verified": .single("true"),
        ]
        if let claim = settings.nameClaim?.lowercased() { token[claim] = .single(principal) }
        token["hd"] = principal.split(separator: "@").dropFirst().last.map { .single(String($0)) }
        if !assumedGroups.isEmpty { token[settings.groupsClaim.lowercased()] = .list(assumedGroups) }
        return try? Person(token: token, settings: settings, at: now)
    }

    /// The note that tells the user which claims ``assumedPerson(_:at:)`` assumes.
    var assumptionsNote: String {
        "They have no session, so an address counts as verified"
            + (assumedGroups.isEmpty ? " and their groups are not known. Give each: --context groups=GROUP" : ".")
    }
}

extension QueriedCaller {
    /// Whether this is a session of the role that everybody with a grant shares.
    var isInSharedRole: Bool { account.identities.grantRole?.id == principal.ownerID }

    var isPerson: Bool { person != nil || isInSharedRole }

    /// Whether a person got this session through AssumeRole. It has their claims, but not their grants.
    var isDerivedFromSignIn: Bool { person != nil && !principal.isDirectSignIn }

    /// Whether the person has grants that do not count in this session.
    var lacksGrantsInThisRole: Bool {
        guard let person, isDerivedFromSignIn || !account.identities.grantsCount(inRole: principal.ownerID) else {
            return false
        }
        return account.identities.hasGrant(for: person.identity, at: now.millisecondsSince1970 / 1_000)
    }

    /// Returns the same person, signed in to the role that everybody with a grant shares.
    func inSharedRole(_ services: Services) throws -> QueriedCaller? {
        guard let person, let signIn = principal.session?.signIn,
            let settings = try services.state.store.signIn.settings()
        else { return nil }
        return try QueriedCaller(of: person, signIn, inRole: AccessGrant.roleName, settings, services)
    }

    /// Nil unless the query names a particular session.
    var sessionName: String? { principal.session.flatMap { $0.name == Self.placeholderSessionName ? nil : $0.name } }

    fileprivate init(
        assuming person: Person, inRole role: String, of account: AccountID, _ settings: SignInSettings,
        _ services: Services
    ) throws {
        let signIn = Session.SignIn(
            id: [], account: account.description, personName: person.name, hasSecondFactor: false,
            expiresAt: services.now().millisecondsSince1970 / 1_000)
        try self.init(of: person.attributes, signIn, inRole: role, settings, services)
    }

    fileprivate init(
        of person: SignedInPerson, _ signIn: Session.SignIn, inRole role: String, _ settings: SignInSettings,
        _ services: Services
    ) throws {
        let partition = services.scope.partition
        let provider = settings.providerARN(account: signIn.account, partition: partition)
        let caller = try QueriedCaller(
            "arn:\(partition):sts::\(signIn.account):assumed-role/\(role)/\(signIn.personName)", services
        ).signedIn(
            as: person, signIn,
            Session.WebIdentity(provider: provider, subject: person.identity.subject, audience: settings.clientId),
            partition: partition)
        self = caller.withGrants(
            try services.identities.grants(of: caller.principal, caller.person, in: caller.account))
    }
}

extension Services {
    /// Returns the sessions of the person with that name, newest first. If any session has the name verified, sessions
    /// with the same name unverified are ignored.
    ///
    /// - Throws: ``CommandFailure`` if several people have the name.
    func signIns(of name: String, in account: AccountID?) throws -> [SignInSession] {
        let matchingSessions = try state.store.signIn.sessions(at: now()) {
            $0.person.hasName(name) && [nil, $0.role.account].contains(account)
        }
        let verifiedSessions = matchingSessions.filter { $0.person.hasVerifiedName(name) }
        let sessions = verifiedSessions.isEmpty ? matchingSessions : verifiedSessions
        let subjects = Set(sessions.map(\.person.subject)).sorted()
        guard subjects.count <= 1 else {
            throw CommandFailure(
                "\(subjects.count) people have the name '\(name)': give a subject, such as \(subjects[0]) or \(subjects[1])"
            )
        }
        return sessions.sorted { $0.startedAt > $1.startedAt }
    }
}
