package import API
internal import Access
package import AuditRecords

/// GetSessionToken: credentials for a while, with the caller's own rights (iam-api.md 10.3). It needs no permission.
package enum GetSessionToken: Operation {
    package static let name = "GetSessionToken"
    package static let cost = CostClass.light
    package static let decidesItself = true

    package struct Input: InputStructure {
        let seconds: Int?
        let hasDevice: Bool

        package init(reading members: inout Members) {
            seconds = members.optional("DurationSeconds", LongTermCaller.seconds)
            hasDevice = members.hasDevice()
        }
    }

    package struct Output: XMLOutput {
        let session: NewSession

        package func write(to xml: inout XMLWriter) { session.write(to: &xml) }
    }

    package static func resource(of input: Input, _ call: Call) -> Resource { .any }
    package static func needsNoRight(_ record: AuditFields) -> Bool { true }

    package static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        let caller = try LongTermCaller(call)
        guard !input.hasDevice else { throw .unknownDevice }
        return try call.current().map { call throws(APIError) in
            // Whoever is gone gets nothing.
            _ = try call.services.authorizer.rights(of: call)
            let now = call.second
            let session = Session(
                caller.user.map { .user($0) } ?? .root, issuedAt: now, expiresAt: now + Int64(caller.duration(input.seconds)))
            return Output(session: try NewSession(session, in: call.principal.account, call))
        }
    }
}

/// A caller whose credentials do not end by themselves; only such can have others that do (iam-api.md 10.3).
struct LongTermCaller {
    static let seconds = SessionShapes.seconds(900...129_600)
    private static let secondsDefault = 43_200
    /// Longest session of a root, in seconds.
    private static let rootSecondsMax = 3_600

    /// Nil for the root.
    let user: Principal.User?

    init(_ call: Call) throws(APIError) {
        switch call.principal.kind {
        case .root: user = nil
        case .user(let user): self.user = user
        case .session, .anonymous: throw APIError(.accessDenied, "Cannot call \(call.endpoint.operation.name) with session credentials")
        }
    }

    func duration(_ seconds: Int?) -> Int { min(seconds ?? Self.secondsDefault, user == nil ? Self.rootSecondsMax : .max) }
}
