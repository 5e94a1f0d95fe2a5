internal import API
internal import Access
internal import Identities
internal import Policies
internal import Operator
internal import Rotation
internal import Secrets
internal import SignIn
internal import State

/// Decides whether somebody still has a right to read a personal login, apart from approvals.
///
/// A right counts if any call could use it, so a condition on the address or a second factor takes none away.
struct LoginRights {
    private struct Origin: RequestOrigin {
        let principal: Principal
        let now: Timestamp
        let region: String
        var sourceAddress: String? { nil }
        var userAgent: String? { nil }
        var referer: String? { nil }
    }

    private static let read = Action("secretsmanager:GetSecretValue")
    /// Stands for no team, since a claim that is absent counts as unknown.
    private static let noTeam = "-"

    private let services: Services
    private let now: Timestamp
    private let settings: SignInSettings?
    private let signedIn: [Person]
    /// After a promotion, a policy that names only the other region still gives the right.
    private let regions: [String]

    init(_ services: Services) throws {
        let store = services.state.store
        self.services = services
        now = services.now()
        settings = try store.signIn.settings()
        signedIn = try store.signIn.sessions(at: now) { _ in true }.map(\.person)
        regions = [services.scope.region] + (try store.pairedClusters().map(\.name))
    }

    func mayRead(_ login: PersonalLogin, as reader: LoginReader, _ signIns: RecordedSignIns) throws -> Bool {
        guard let account = try services.identities.account(reader.account), !account.identities.isDisabled else {
            return false
        }
        switch reader.identity {
        case .user(let user):
            let keys = try? account.identities.accessKeys(of: .id(user.id), PageRequest(count: .max)).elements
            guard keys?.contains(where: \.isActive) == true else { return false }
            return try mayRead(login, as: principal(.user(user), in: account), in: account)
        case .role(let id, let arn, let sessionName):
            var session = session(inRole: (id, LoginReader.lastSegment(of: arn)), named: sessionName)
            session.sourceIdentity = reader.sourceIdentity
            let roleMayRead = { try mayRead(login, as: principal(.session(session), in: account), in: account) }
            guard let people = people(behind: reader, signIns) else { return try roleMayRead() }
            return try people.contains { person in
                // Whether they may still assume a role is not evaluated, only whether they may still sign in.
                try mayRead(login, as: person, in: account)
                    || reader.provider == nil && roleMayRead()
                        && services.identities.accountIDs().contains { id in
                            try services.identities.account(id).map { !roles(of: person, in: $0).isEmpty } == true
                        }
            }
        }
    }

    /// Whether the person with this subject is signed in, and may read the login.
    func mayRead(_ login: PersonalLogin, asSubject subject: String) throws -> Bool {
        guard let account = try services.identities.account(login.record.account) else { return false }
        return try signedIn.contains { try $0.subject == subject && mayRead(login, as: $0, in: account) }
    }

    /// Returns the claims of the reader's sessions, or else of their last sign-in.
    ///
    /// - Returns: Nil if the reader is no person, and nothing if they were offboarded.
    private func people(behind reader: LoginReader, _ signIns: RecordedSignIns) -> [Person]? {
        guard let name = reader.sourceIdentity, let settings else { return nil }
        let people = signedIn.filter { reader.isPerson(subject: $0.subject, name: $0.name) }
        guard people.isEmpty else { return people }
        if let signIn = signIns.latest(of: reader) {
            guard !signIns.wasEnded(signIn, in: reader.account) else { return [] }
            return assumedPerson(signIn.identity, teams: signIn.teams, settings).map { [$0] } ?? []
        }
        let provider = settings.providerARN(account: reader.account.description, partition: services.scope.partition)
        guard reader.provider == provider else { return nil }
        let identity = SignInIdentity(
            subject: reader.providerNames.last ?? name, sessionName: name, address: name.contains("@") ? name : nil)
        return assumedPerson(identity, teams: [], settings).map { [$0] } ?? []
    }

    private func assumedPerson(_ identity: SignInIdentity, teams: [String], _ settings: SignInSettings) -> Person? {
        var token: [String: Claims.Value] = ["sub": .single(identity.subject), "aud": .single(settings.clientId)]
        if let claim = settings.nameClaim?.lowercased(), token[claim] == nil {
            token[claim] = .single(identity.sessionName)
        }
        if let address = identity.address {
            token["email"] = .single(address)
            token["email_verified"] = .single("true")
            token["hd"] = address.split(separator: "@").last.map { .single(String($0)) }
        }
        token[settings.groupsClaim.lowercased()] = .list(teams.isEmpty ? [Self.noTeam] : teams)
        return try? Person(token: token, settings: settings, at: now)
    }

    private func mayRead(_ login: PersonalLogin, as person: Person, in account: IdentityCache.Account) throws -> Bool {
        try roles(of: person, in: account).contains { role in
            var session = session(inRole: role, named: person.name)
            session.sourceIdentity = person.name
            let grants = account.identities.grants(of: person.identity, approvals: [], inRole: role.id)
            return try mayRead(login, as: principal(.session(session), in: account), person, grants, in: account)
        }
    }

    /// Returns the roles to which the person may be able to sign in.
    private func roles(of person: Person, in account: IdentityCache.Account) -> [(id: String, name: String)] {
        guard let settings else { return [] }
        let origin = SignInOrigin(address: nil, userAgent: nil)
        return account.identities.signInRoleNames.compactMap { name in
            guard let check = RoleTrustCheck(of: person, toRole: name, in: account, from: origin, settings, services),
                let id = account.identities.roleAndTrustPolicy(ofRole: name)?.role.identity.id
            else { return nil }
            let access = CallerPolicies.none.conditionalAccess(
                of: check.request, resourcePolicy: check.trustPolicy,
                isUnknown: { check.value($0) == nil || Self.variesBetweenSignIns($0) }, context: check.value)
            return access.isPossible ? (id, name) : nil
        }
    }

    private static func variesBetweenSignIns(_ key: ConditionKey) -> Bool {
        [.known(.multiFactorAuthPresent), .known(.multiFactorAuthAge), .known(.roleAuthorizedByProvider)].contains(key)
    }

    private func session(inRole role: (id: String, name: String), named name: String) -> Session {
        let seconds = now.millisecondsSince1970 / 1_000
        return Session(.role(id: role.id, name: role.name), name: name, issuedAt: seconds, expiresAt: seconds)
    }

    private func principal(_ kind: Principal.Kind, in account: IdentityCache.Account) -> Principal {
        Principal(kind, in: account.basis.account.description, accessKeyID: "", partition: services.scope.partition)
    }

    private func mayRead(
        _ login: PersonalLogin, as principal: Principal, _ person: Person? = nil, _ grants: PersonGrants? = nil,
        in account: IdentityCache.Account
    ) throws -> Bool {
        guard let permissions = CallerPermissions(principal, in: account, person: person?.attributes, grants: grants),
            let stored = try services.state.store.secrets.accessAttributes(of: SecretAddress(key: login.record.key))
        else { return false }
        let secret = services.identities.attributes(of: stored)
        let origin = Origin(principal: principal, now: now, region: services.scope.region)
        let attributes = RequestAttributes(call: origin, permissions: permissions, resource: secret) { _ in nil }
        func isUnknown(_ key: ConditionKey) -> Bool {
            switch key {
            case .resourceTag, .known(.resourceAccount), .known(.currentTime), .known(.epochTime), .known(.userName),
                .known(.userID), .known(.sourceIdentity), .known(.principalARN), .known(.principalAccount),
                .known(.principalType):
                false
            // A session may have tags of its own, which no record shows.
            case .principalTag: principal.session != nil
            case .other: attributes.value(key) == nil
            default: true
            }
        }
        return regions.contains { region in
            permissions.policies.conditionalAccess(
                of: AccessRequest(
                    caller: permissions.caller, action: Self.read, resource: secret.name.inRegion(region)),
                resourcePolicy: secret.policy, isUnknown: isUnknown, context: attributes.inRegion(region).value
            ).isPossible
        }
    }
}
