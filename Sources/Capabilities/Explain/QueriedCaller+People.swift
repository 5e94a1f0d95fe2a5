internal import API
internal import Access
internal import IAM
internal import Operator
internal import SignIn
internal import State

extension QueriedCaller {
    /// Returns one caller for each role that the person is signed in to, newest first. Empty if `name` is an ARN or the
    /// name of a user or role.
    static func sessions(ofPerson name: String, _ services: Services, in account: AccountID?) throws -> [QueriedCaller]
    {
        guard !name.hasPrefix("arn:"), try arn(ofName: name, services, in: account) == nil,
            let settings = try services.state.store.signInSettings()
        else { return [] }
        var seenRoleARNs: Set<String> = []
        let partition = services.scope.partition
        return try services.signIns(of: name, in: account).filter { seenRoleARNs.insert($0.role.arn).inserted }.map {
            session in
            let role = session.role
            let person = session.person
            let provider = settings.providerARN(account: role.account.description, partition: partition)
            return try QueriedCaller(
                "arn:\(partition):sts::\(role.account):assumed-role/\(role.name)/\(person.name)", services
            ).signedIn(
                as: person.attributes, session.reference,
                Session.WebIdentity(provider: provider, subject: person.subject, audience: settings.clientId),
                partition: partition)
        }
    }
}

extension Services {
    /// Returns the sessions of the person with that name, newest first. If any session has the name verified, sessions
    /// with the same name unverified are ignored.
    ///
    /// - Throws: ``OperatorError`` if several people have the name.
    func signIns(of name: String, in account: AccountID?) throws -> [SignInSession] {
        let matchingSessions = try state.store.signIns(at: now()) {
            $0.person.hasName(name) && [nil, $0.role.account].contains(account)
        }
        let verifiedSessions = matchingSessions.filter { $0.person.hasVerifiedName(name) }
        let sessions = verifiedSessions.isEmpty ? matchingSessions : verifiedSessions
        let subjects = Set(sessions.map(\.person.subject)).sorted()
        guard subjects.count <= 1 else {
            throw OperatorError(
                "\(subjects.count) people have the name '\(name)': give a subject, such as \(subjects[0]) or \(subjects[1])"
            )
        }
        return sessions.sorted { $0.startedAt > $1.startedAt }
    }
}
