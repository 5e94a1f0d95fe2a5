internal import API
internal import Access
internal import AuditRecords

/// Credentials for an hour with the caller's own rights, so that a browser need not keep an access key. Unlike those of GetSessionToken they count
/// in IAM. It needs no permission: the session can do nothing that the key could not, and ends with it.
package enum GetConsoleSession: Operation {
    static let name = "GetConsoleSession"
    static let cost = CostClass.light
    static let decidesItself = true
    /// So that somebody can sign in to see why there is no majority. Each later call looks at the key again.
    static let isReadOnly = true

    private static let seconds: Int64 = 3_600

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
    static func needsNoRight(_ record: AuditFields) -> Bool { true }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        let caller = try LongTermCaller(call)
        return try call.current().map { call throws(APIError) in
            // Whoever is gone gets nothing.
            _ = try call.services.authorizer.rights(of: call)
            let session = Session(
                caller.user.map { .user($0) } ?? .root, name: Session.signInName, issuedAt: call.second, expiresAt: call.second + seconds)
            return Output(session: try NewSession(session, in: call.principal.account, call))
        }
    }
}
