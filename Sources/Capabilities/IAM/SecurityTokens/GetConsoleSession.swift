internal import API
internal import Access
internal import AuditRecords

/// Issues one-hour credentials with the caller's own permissions, so that a browser need not keep an access key. Unlike
/// GetSessionToken credentials, they are accepted by IAM. No permission is needed: the session can do nothing that the
/// key could not, and ends when the key does.
package enum GetConsoleSession: Operation {
    static let name = "GetConsoleSession"
    static let cost = CostClass.light
    static let isSelfAuthorizing = true
    /// Allows stale reads, so that an operator can sign in to diagnose a lost quorum. Every later call checks the
    /// access key again.
    static let isReadOnly = true

    private static let durationSeconds: Int64 = 3_600

    struct Input: InputStructure {
        init(reading members: inout Members) {}
    }

    struct Output: XMLOutput {
        let session: NewSession

        func write(to xml: inout XMLWriter) {
            session.write(to: &xml)
            xml.element("Arn", session.principal.arn)
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }
    static func countsAgainstRefusalAuditQuota(_ record: AuditFields) -> Bool { true }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        let caller = try LongTermCaller(call)
        return try call.whenCurrent().map { call throws(APIError) in
            // Throws if the caller no longer exists.
            _ = try call.services.authorizer.permissions(of: call)
            let session = Session(
                caller.user.map { .user($0) } ?? .root, name: Session.consoleSessionName, issuedAt: call.epochSeconds,
                expiresAt: call.epochSeconds + durationSeconds)
            return Output(session: try NewSession(session, in: call.principal.account, call))
        }
    }
}
