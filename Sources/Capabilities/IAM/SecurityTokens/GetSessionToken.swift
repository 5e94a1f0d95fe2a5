package import API
internal import Access
package import AuditRecords

/// GetSessionToken: issues temporary credentials with the caller's own permissions (iam-api.md 10.3). It needs no
/// permission.
package enum GetSessionToken: Operation {
    package static let name = "GetSessionToken"
    package static let cost = CostClass.light
    package static let isSelfAuthorizing = true

    package struct Input: InputStructure {
        let durationSeconds: Int?
        let hasMFA: Bool

        package init(reading members: inout Members) {
            durationSeconds = members.optional("DurationSeconds", LongTermCaller.durationShape)
            hasMFA = members.readMFAMembers()
        }
    }

    package struct Output: XMLOutput {
        let session: NewSession

        package func write(to xml: inout XMLWriter) { session.write(to: &xml) }
    }

    package static func resource(of input: Input, _ call: Call) -> Resource { .any }
    package static func isUnprivileged(_ record: AuditFields) -> Bool { true }

    package static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        let caller = try LongTermCaller(call)
        guard !input.hasMFA else { throw .invalidMFA }
        return try call.whenCurrent().map { call throws(APIError) in
            // Throws if the caller no longer exists.
            _ = try call.services.authorizer.permissions(of: call)
            let now = call.epochSeconds
            let session = Session(
                caller.user.map { .user($0) } ?? .root, issuedAt: now,
                expiresAt: now + Int64(caller.duration(input.durationSeconds)))
            return Output(session: try NewSession(session, in: call.principal.account, call))
        }
    }
}

/// A caller with long-term credentials: a root or a user. Only such callers may request session or federation tokens
/// (iam-api.md 10.3).
struct LongTermCaller {
    static let durationShape = SessionShapes.seconds(900...129_600)
    private static let defaultDurationSeconds = 43_200
    /// Maximum duration of a root session, in seconds.
    private static let rootSecondsMax = 3_600

    /// Nil if the caller is the account root.
    let user: Principal.User?

    init(_ call: Call) throws(APIError) {
        switch call.principal.kind {
        case .root: user = nil
        case .user(let user): self.user = user
        case .session, .anonymous:
            throw APIError(.accessDenied, "Cannot call \(call.endpoint.operation.name) with session credentials")
        }
    }

    func duration(_ seconds: Int?) -> Int {
        min(seconds ?? Self.defaultDurationSeconds, user == nil ? Self.rootSecondsMax : .max)
    }
}
