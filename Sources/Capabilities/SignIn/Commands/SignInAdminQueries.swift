internal import CommandLine
package import API
import Encodings
import Node
package import Operator
import State

/// Reports whether sign-in is enabled, and through which provider.
package struct DescribeSignIn: AdminQuery {
    package struct Answer: Codable, Sendable {
        /// Nil while sign-in is not enabled.
        package let settings: SignInSettings?
        package let hasClientSecret: Bool
        package let redirectUrl: String?
        package let region: String
        /// The API addresses of all nodes.
        package let endpoints: [String]
        let caFingerprint: String?

        init(_ store: StateStore) throws {
            let stored = try store.get(StoredSignInSettings.key)
            settings = stored?.settings
            hasClientSecret = stored?.wrappedSecret != nil
            redirectUrl = stored?.settings.redirectURL
            region = store.scope.region
            endpoints = try store.signIn.memberEndpoints()
            caFingerprint = try store.clusterRecord()?.caFingerprint()
        }
    }

    package static let name = "DescribeSignIn"
    package static let cost = CostClass.status
    package static let requiresQuorum = true

    package init() {}

    package func answer(for viewer: Viewer, on node: NodeContext) async throws -> Answer {
        try await node.member.stateHandle.catchUpUnlessStalled()
        return try Answer(node.store)
    }

    package func send(_ node: AdminClient) throws -> Answer { try node.query(self) }
}

/// Lists the sign-in sessions for roles in the accounts that the viewer may see.
package struct ListSignInSessions: AdminQuery {
    package struct Answer: Codable, PagedAnswer, Sendable {
        package var sessions: [SignInSessionSummary]
        package var nextToken: String?
        /// Tells the caller that the response omits data that they may not see. See ``Viewer/restrictedViewNotice``.
        var notice: String?
    }

    package static let name = "ListSignInSessions"
    package static let cost = CostClass.scan
    package static let requiresQuorum = true
    private static let pageSize = 1_000

    /// Filters by person: a name, an email address or a `sub` claim.
    var person: String?
    package var nextToken: String?

    package init(person: String? = nil, nextToken: String? = nil) {
        self.person = person
        self.nextToken = nextToken
    }

    package func answer(for viewer: Viewer, on node: NodeContext) async throws -> Answer {
        let cursor = try nextToken.map { token in
            guard let id = Base64URL.decode(token.utf8.span.bytes), id.count <= 64 else {
                throw CommandFailure("next_token is not from this list")
            }
            return id
        }
        try await node.member.stateHandle.catchUpUnlessStalled()
        let now = node.member.stateHandle.now
        let sessions = try node.store.signIn.sessions(at: now, after: cursor, limit: Self.pageSize) { session in
            viewer.canSee(session.role.account) && person.map(session.person.hasName) ?? true
        }
        return Answer(
            sessions: sessions.map(SignInSessionSummary.init),
            nextToken: sessions.count < Self.pageSize ? nil : sessions.last.map { Base64URL.encode($0.id) },
            notice: viewer.canSeeCluster ? nil : Viewer.restrictedViewNotice)
    }

    package func send(_ node: AdminClient) throws -> Answer { try node.query(self) }
}

package struct SignInSessionSummary: Codable, Sendable {
    package let person: String
    /// The provider's identifier for the person: the `sub` claim.
    package let subject: String
    let email: String?
    package let teams: [String]
    /// The role's ARN.
    let role: String
    let client: String
    let address: String?
    let secondFactor: Bool
    package let startedAt: String
    let endsAt: String

    init(_ session: SignInSession) {
        func text(_ time: Timestamp) -> String {
            UTCTime(millisecondsSince1970: time.millisecondsSince1970).text.prefix(19) + "Z"
        }
        person = session.person.name
        subject = session.person.subject
        email = session.person.email
        teams = session.person.groups
        role = session.role.arn
        client = session.client
        address = session.address
        secondFactor = session.person.hasSecondFactor
        startedAt = text(session.startedAt)
        endsAt = text(session.endsAt)
    }
}
