internal import API
internal import AccessRequests
internal import Audit
internal import CommandLine
internal import Crypto
internal import Identities
internal import LMDB
internal import NIOCore
internal import Operator
internal import RegionLinks
internal import Replicas
internal import SignIn
internal import State

/// Asks a region whether a revocation holds there. Sent as JSON, so members may only be added.
struct RevocationQuestion: Codable, Sendable {
    struct Answer: Codable, Sendable {
        var problem: RevocationProblem?
        var endedSessions = 0
        /// False if the region has identities of its own for all accounts in question, so that it confirms nothing.
        var sharesAccounts = true
    }

    let query: RevocationQuery
    /// The accounts in question, of those that the asking region shares.
    let accounts: [String]
    /// The accounts' home, as the asking region knows it.
    let home: String
}

/// Carries ``RevocationQuestion``s and their answers, between regions at ``FeatureLevel/v0_14``. Channels send after the
/// accounts, so an answer also shows that a region that was restored has been compared since.
struct RevocationChannel: DeliveryChannel {
    static let kind = Delivery.Kind.revocation

    private let region: String
    private let queue: RegionQuestionQueue?
    private var sentID: UInt64 = 0

    init(to region: String, of localCluster: LocalClusterContext) {
        self.region = region
        queue = try? RegionRelay(on: localCluster.component(AdminQueryContext.self).node).revocationQuestions
    }

    mutating func nextRequest() -> SecretBytes? {
        guard let question = queue?.nextQuestion(for: region) else { return nil }
        sentID = question.id
        return question.json.withUnsafeBytes { SecretBytes(copying: $0) }
    }

    func handleResponse(_ response: ByteBuffer) { queue?.receive(Array(response.readableBytesView), to: sentID) }

    static func answer(
        _ request: SecretBytes, from region: String, session: UInt64, in localCluster: LocalClusterContext
    )
        async throws -> ByteBuffer
    {
        let question = try JSONText.value(RevocationQuestion.self, from: request)
        try await localCluster.handle.catchUpUnlessStalled()
        // Ending sessions only takes access away, so it does no harm if the link's session ends meanwhile.
        guard try localCluster.store.replicas.region(region)?.session == session else {
            throw RegionRefusal.sessionEnded
        }
        let node = localCluster.component(AdminQueryContext.self).node
        return ByteBuffer(bytes: JSONText.bytes(try await answer(question, from: region, on: node)))
    }

    private static func answer(_ question: RevocationQuestion, from region: String, on node: NodeContext) async throws
        -> RevocationQuestion.Answer
    {
        let askedAccounts = question.accounts.compactMap { AccountID($0) }
        var answer = try await answer(question, about: askedAccounts, from: region, on: node)
        if answer.problem == nil, let accessKey = question.query.accessKey,
            try askedAccounts.contains(where: { try isActive(accessKey, in: $0, on: node) })
        {
            answer.problem = .keyIsActive
        }
        return answer
    }

    private static func isActive(_ accessKey: String, in account: AccountID, on node: NodeContext) throws -> Bool {
        if let key = try node.store.accessKey(accessKey), key.account == account { return key.isActive }
        return try node.services().identities.account(account)?.identities.signingKey(accessKey)?.isActive == true
    }

    /// An account that this region does not share has other identities here, so the revocation is not about it.
    private static func answer(
        _ question: RevocationQuestion, about askedAccounts: [AccountID], from region: String, on node: NodeContext
    ) async throws -> RevocationQuestion.Answer {
        let store = node.store
        guard let home = try store.sharedAccounts.home(), home.includes(region) else {
            return .init(sharesAccounts: false)
        }
        let accounts = try store.sharedAccounts.sharedIDs(under: home).intersection(askedAccounts)
        if let person = question.query.endedPerson {
            guard !accounts.isEmpty else { return .init(sharesAccounts: false) }
            return .init(endedSessions: try await node.endSessions(of: person, in: accounts, for: region))
        }
        if home.region != question.home { return .init(problem: .otherHome) }
        if try store.sharedAccounts.awaitsRejoin(home) { return .init(problem: .notRejoined) }
        if try store.sharedAccounts.oversized().contains(where: accounts.contains) { return .init(problem: .tooLarge) }
        guard !accounts.isEmpty else { return .init(sharesAccounts: false) }
        guard let names = question.query.offboardedNames else { return .init() }
        let sessions = try store.signIn.sessions(at: node.services().now()) { accounts.contains($0.role.account) }
        let requests = try store.accessRequests.open().filter { accounts.contains($0.account) }
        func isNamed(_ subject: String, _ email: String?) -> Bool { names.contains { $0 == subject || $0 == email } }
        let hasAccess =
            sessions.contains { isNamed($0.person.subject, $0.person.email) }
            || requests.contains { isNamed($0.requester.subject, $0.requester.email) }
        return .init(problem: hasAccess ? .personHasAccess : nil)
    }
}

extension SharedAccountQueries {
    /// The accounts that this region has in common with the others of `home`.
    func sharedIDs(under home: AccountsHome) throws -> Set<AccountID> {
        try home.region == store.scope.region || awaitsRejoin(home)
            ? Set(store.accounts()) : Set(syncStates().filter { $0.syncState == .follows }.map(\.account))
    }

    /// Whether this region is a former home that does not have its successor's accounts yet.
    func awaitsRejoin(_ home: AccountsHome) throws -> Bool {
        try home.isTakenOver || store.environment.read { try isRejoining(in: $0) }
    }
}
