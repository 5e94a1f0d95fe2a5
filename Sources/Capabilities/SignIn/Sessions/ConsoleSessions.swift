internal import API
internal import Access
internal import AuditRecords
internal import JSON
internal import State

extension Service {
    /// The operations with which the console renews and ends a session that GetConsoleSession opened for an access key.
    static let consoleSessions = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."),
        operations: [RenewConsoleSession.self, EndConsoleSession.self],
        writeMode: .afterBarrier, recordedParameters: RecordedParameters(""), secretMembers: [], requiredComponents: []
    ).servingFailover()
}

/// Issues new credentials for the calling session. They keep its access key ID and issue time, so that
/// ``EndConsoleSession`` and policies that revoke by `aws:TokenIssueTime` apply to all of them.
enum RenewConsoleSession: Operation {
    static let name = "RenewConsoleSession"
    static let cost = CostClass.light
    static let isSelfAuthorizing = true
    private static let lifetimeSeconds: Int64 = 3_600

    struct Input: InputStructure {
        init(reading members: inout Members) {}
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }
    static func countsAgainstRefusalAuditQuota(_ record: AuditFields) -> Bool { true }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        try call.whenCurrent().map { call throws(APIError) in
            var session = try call.consoleSession()
            let now = call.services.now().millisecondsSince1970 / 1_000
            let id = call.principal.accessKeyID
            session.expiresAt = min(now + lifetimeSeconds, session.consoleExpiryMax)
            guard
                let credentials = try? call.services.sessionKeys.tokens().issue(
                    session, in: call.principal.account, accessKeyID: id)
            else {
                throw .internalFailure
            }
            return ClosureOutput { json in
                json.member("AccessKeyId", credentials.accessKeyID)
                json.member("SecretAccessKey", secretText: credentials.secret)
                json.member("SessionToken", credentials.sessionToken)
                json.member("ExpiresIn", credentials.expiresAt - now)
            }
        }
    }
}

/// Revokes the calling session. Opening a session stores nothing, so that it works without a quorum; the state lists
/// revoked sessions instead.
enum EndConsoleSession: Operation {
    static let name = "EndConsoleSession"
    static let answersEarly = true
    static let cost = CostClass.light
    static let isSelfAuthorizing = true
    /// The maximum number of revoked sessions per access key. The call needs no permission, yet it writes to the log
    /// and increments the account's revision.
    private static let revokedCountMax = 100

    typealias Input = RenewConsoleSession.Input

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<NoOutput> {
        try call.whenCurrent().flatMap { call throws(APIError) in
            let session = try call.consoleSession()
            let signIn = call.services.state.store.signIn
            guard let count = try? signIn.revokedConsoleSessionCount(forAccessKeyOf: call.principal)
            else { throw .internalFailure }
            guard count < revokedCountMax else {
                throw APIError(
                    .limitExceeded,
                    "This access key has signed out \(revokedCountMax) times within 12 hours. Deactivate it instead.")
            }
            let revokedUntil = Timestamp(millisecondsSince1970: session.consoleExpiryMax * 1_000)
            let command = SignInCommand.revokeConsoleSession(
                SessionEnd.key(consoleSession: call.principal).bytes, until: revokedUntil)
            return try call.state.propose(Command(command)).map { outcome throws(APIError) in
                guard outcome == .done else {
                    throw APIError(.serviceUnavailable, "The cluster cannot revoke the session right now. Try again.")
                }
                return NoOutput()
            }
        }
    }
}

extension Session {
    /// The latest expiry that renewals can give a console session, in seconds since 1970.
    fileprivate var consoleExpiryMax: Int64 { issuedAt + 12 * 3_600 }
}

extension Call {
    /// Returns the caller's session if it is a valid console session.
    fileprivate func consoleSession() throws(APIError) -> Session {
        guard let session = principal.session, session.isConsoleSession else {
            throw APIError(.accessDenied, "Only credentials of GetConsoleSession can call \(endpoint.operation.name).")
        }
        _ = try services.authorizer.permissions(of: self)
        return session
    }
}
