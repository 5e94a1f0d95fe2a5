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
        let minimumTokenSize: Int

        package init(reading members: inout Members) {
            durationSeconds = members.optional("DurationSeconds", LongTermCaller.durationShape)
            hasMFA = members.readMFAMembers()
            minimumTokenSize = members.optional("MinimumSessionTokenSize", SessionShapes.minimumTokenSize) ?? 0
        }
    }

    package struct Output: XMLOutput {
        let session: NewSession

        package func write(to xml: inout XMLWriter) { session.write(to: &xml) }
    }

    package static func resource(of input: Input, _ call: Call) -> Resource { .any }
    package static func countsAgainstRefusalAuditQuota(_ record: AuditFields) -> Bool { true }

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
            return Output(
                session: try NewSession(
                    session, in: call.principal.account, minimumTokenSize: input.minimumTokenSize, call))
        }
    }
}
