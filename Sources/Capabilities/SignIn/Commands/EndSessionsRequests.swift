internal import API
internal import AuditRecords
internal import CommandLine
internal import Node
internal import Operator
internal import Providers
internal import State

struct EndSessionsResponse: Codable {
    let endedSessions: Int
    /// The paired regions, which keep their own sessions.
    let otherRegions: [String]
    /// If the name matches nobody, similar names of people who have sessions.
    var similarNames: [String]?
    /// The session names of the people who matched.
    var people: [String]?
}

/// Disables sign-in and ends all sessions.
struct DisableSignInRequest: AdminRequest {
    static let path = ["signIn", "_0", "disable"]
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? { AuditFields(.write, SignInAuditAction.disableSignIn) }

    func answer(on node: NodeContext) async throws -> EndSessionsResponse {
        let services = try await node.caughtUpServices()
        let response = try EndSessionsResponse(endedSessions: node.signedInPeople().count, on: node)
        if try node.store.signIn.settings() != nil { try await node.proposeAndPropagate(.configure(nil)) }
        try await services.state.component(IdentityProviders.self).removeUnusedSignInRules(
            except: nil, services.identities)
        return response
    }
}

/// Ends the sessions of everybody with this name, verified or not.
struct EndSessionsByNameRequest: AdminRequest {
    let name: String

    enum CodingKeys: String, CodingKey { case name = "person" }

    static let path = ["signIn", "_0", "end"]
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? { AuditFields(.write, operation: EndSignInSessions.name, ["person": name]) }

    func answer(on node: NodeContext) async throws -> EndSessionsResponse {
        let services = try await node.caughtUpServices()
        let store = node.store
        let signedInPeople = try node.signedInPeople()
        guard (1...255).contains(name.utf8.count) else {
            throw CommandFailure("name the person as 'conclave sign-in sessions' shows them")
        }
        if try store.signIn.settings() != nil { try await node.proposeAndPropagate(.endPerson(name)) }
        let people = signedInPeople.filter { $0.hasName(name) }
        let subjects = Set(people.map(\.subject))
        var response = try EndSessionsResponse(
            endedSessions: signedInPeople.count { subjects.contains($0.subject) }, on: node)
        response.people = Set(people.map(\.name)).sorted()
        if subjects.isEmpty {
            response.similarNames = try store.signIn.names(similarTo: name, in: nil, at: services.now())
        }
        return response
    }
}

/// Ends the sessions of the one person with this `sub` claim.
struct EndSessionsBySubjectRequest: AdminRequest {
    let subject: String

    static let path = ["signIn", "_0", "endBySubject"]
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? { AuditFields(.write, operation: EndSignInSessions.name, ["subject": subject]) }

    func answer(on node: NodeContext) async throws -> EndSessionsResponse {
        _ = try await node.caughtUpServices()
        let digest = Person.subjectDigest(ofSubject: subject)
        let count = try node.signedInPeople().count { $0.subjectDigest == digest }
        // Covers accounts without a session too, since the person may be on the role selection page.
        if try node.store.signIn.settings() != nil {
            try await node.proposeAndPropagate(.endInAccount(digest), in: try node.store.accounts())
        }
        return try EndSessionsResponse(endedSessions: count, on: node)
    }
}

/// Has the regions that share the accounts end a person's sessions too. Each region records what it has ended.
struct EndSessionsInRegionsRequest: AdminRequest {
    let subject: String?
    let name: String?

    static let path = ["signIn", "_0", "endInRegions"]
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> RegionConfirmation {
        guard (subject == nil) != (name == nil) else { throw CommandFailure("give either a subject or a name") }
        return try await RevocationQuery(endedPerson: .init(subject: subject, name: name)).answer(on: node)
    }
}

extension EndSessionsResponse {
    fileprivate init(endedSessions: Int, on node: NodeContext) throws {
        self.init(endedSessions: endedSessions, otherRegions: try node.store.pairedClusters().map(\.name))
    }
}

extension NodeContext {
    /// Returns the person of each current session.
    func signedInPeople() throws -> [Person] {
        try store.signIn.sessions(at: services().now()) { _ in true }.map(\.person)
    }

    /// Returns once every reachable node has applied the command, so that even stale reads see the change.
    ///
    /// - Parameter accounts: The command is proposed once in each.
    func proposeAndPropagate(_ command: SignInCommand, in accounts: [AccountID] = [.nobody]) async throws {
        for (index, account) in accounts.enumerated() {
            let outcome = try await member.stateHandle.proposeAndWait(Command(command), in: account)
            guard outcome == .done else {
                let result = index == 0 ? "nothing was changed" : "only some accounts were changed"
                throw CommandFailure("\(result) (\(outcome)); run the command again")
            }
        }
        try await waitForPropagation()
    }
}
