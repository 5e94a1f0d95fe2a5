package import API
internal import Access
package import AuditRecords
internal import Identities
internal import JSON
internal import Policies
internal import State

/// An operation on access requests. It needs no permission: grants and teams decide. A Deny of its action counts.
package protocol RequestOperation: Operation where Output == ClosureOutput {
    static func run(_ input: Input, as caller: RequestCaller) throws(APIError) -> Reply<ClosureOutput>
}

extension RequestOperation {
    package static var cost: CostClass { .light }
    package static var isSelfAuthorizing: Bool { true }

    package static func resource(of input: Input, _ call: Call) -> Resource { .any }

    /// Calls that change nothing count against the audit quota, since they need no permission.
    package static func countsAgainstRefusalAuditQuota(_ record: AuditFields) -> Bool { true }

    package static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        try run(input, call, attemptsLeft: Authorizer.attemptsMax)
    }

    private static func run(_ input: Input, _ call: Call, attemptsLeft: Int) throws(APIError) -> Reply<ClosureOutput> {
        try Reply.result { () throws(APIError) in
            try call.whenCurrent().flatMap { call throws(APIError) in
                try call.waitUntilVisible().flatMap { _ throws(APIError) in try run(input, as: try RequestCaller(call))
                }
            }
        }.flatMap { result throws(APIError) in
            guard case .failure(let error) = result, error.code == .accessChanged, attemptsLeft > 1 else {
                return .now(try result.get())
            }
            return try run(input, call, attemptsLeft: attemptsLeft - 1)
        }
    }
}

/// The caller of a ``RequestOperation``, and what they may see and do.
package struct RequestCaller: Sendable {
    /// The call, with a permit that refuses its write if the account changes meanwhile.
    package let call: Call
    /// Nil unless the caller is a person's own sign-in session.
    let identity: PersonIdentity?
    /// Every name of the person that looks like an address, verified or not, in lower case.
    let addresses: [String]
    /// The caller's unexpired grants that need approval, narrowest first.
    let requestable: [AccessGrant]
    /// Whether the caller has signed in to a role in which the account's grants do not count.
    let areGrantsIgnored: Bool
    private let identities: AccountIdentities
    private let canListAll: Bool
    private let canEndAll: Bool

    init(_ call: Call) throws(APIError) {
        let permissions = try call.services.authorizer.permissions(of: call)
        let check = try AccessCheck(call, permissions, on: .any) { _ in nil }
        let action = Action(call.endpoint.action)
        if try check.isDenied(action) { try check.require(action) }
        guard let account = try call.services.identities.currentAccount(call.account) else { throw .unrecognizedClient }
        var call = call
        call.state.permit = Permit(accountRevisions: [permissions.basis])
        self.call = call
        identity = call.principal.isDirectSignIn ? permissions.person?.identity : nil
        let names = identity == nil ? [] : permissions.person?.names ?? []
        addresses = Set(names.filter { $0.contains("@") }.map { $0.lowercased() }).sorted()
        requestable = (permissions.grants?.requestable ?? []).map(\.grant).filter {
            !$0.hasExpired(at: call.epochSeconds)
        }
        identities = account.identities
        areGrantsIgnored = identities.hasGrants && !identities.grantsCount(inRole: call.principal.ownerID)
        canListAll = try check.isAllowed(Action("conclave:\(ListAccessRequests.name)"))
        canEndAll = try check.isAllowed(Action("conclave:\(EndAccessRequest.name)"))
    }

    var person: AccessRequestRecord.Person? {
        identity.map { AccessRequestRecord.Person(issuer: $0.issuer, subject: $0.subject, email: $0.email, name: name) }
    }

    var name: String { call.principal.session?.signIn?.personName ?? call.principal.arn }

    func hasSecondFactor(for grant: AccessGrant?) -> Bool {
        grant?.requiresSecondFactor != true || call.principal.session?.signIn?.hasSecondFactor == true
    }

    private func isRequester(of request: AccessRequestRecord) -> Bool {
        identity.map(request.requester.isSame) ?? false
    }

    private func isApprover(of request: AccessRequestRecord) -> Bool {
        guard let identity, identity.issuer == request.requester.issuer else { return false }
        return request.allApprovers.contains(where: identity.matches)
    }

    func canEnd(_ request: AccessRequestRecord) -> Bool {
        canEndAll || isRequester(of: request) || isApprover(of: request)
    }

    var canSeeAnyRequest: Bool { identity != nil || canListAll || canEndAll }

    func canSee(_ request: AccessRequestRecord) -> Bool { canListAll || canEnd(request) }

    /// Returns why the caller may not approve or deny the request; nil if they may.
    func refusal(toAnswer request: AccessRequestRecord) -> APIError? {
        if person?.mayBeSame(as: request.requester) == true || request.isFromAny(of: addresses) {
            return AccessRequestFailure.ownRequest.apiError
        }
        guard isApprover(of: request) else { return AccessRequestFailure.notApprover.apiError }
        guard !areGrantsIgnored else { return .grantsIgnored }
        return hasSecondFactor(for: identities.grant(id: request.grantID)) ? nil : .secondFactorRequired
    }

    /// Returns the request as it is now, even if the leader has not closed it yet.
    func current(_ request: AccessRequestRecord) -> AccessRequestRecord {
        guard request.isOpen, request.expiresAt <= call.now || identities.grant(id: request.grantID) == nil else {
            return request
        }
        return request.closed(as: .ended, by: AccessRequestRecord.changedGrantCause, at: call.now)
    }

    /// Returns the request, and names it in the call's audit record.
    func find(_ id: String) throws(APIError) -> AccessRequestRecord {
        let request = try visibleRequest(id)
        addToAuditRecord(id)
        return request
    }

    /// Returns the request without making the call a step of its history in the audit trail.
    package func visibleRequest(_ id: String) throws(APIError) -> AccessRequestRecord {
        guard let request = try call.store.runQuery({ try $0.accessRequests.record(id, in: call.account) }),
            canSee(request)
        else {
            throw APIError(
                .resourceNotFound, "There is no such request that you may see. 'conclave access requests' lists them.")
        }
        return current(request)
    }

    func addToAuditRecord(_ id: String) { call.state.audit?.add { $0.add(.detail, ApprovedAccess.auditDetail(id)) } }

    /// Proposes a command, and responds with the request that it concerns.
    func propose(_ command: AccessRequestCommand, on id: String, warnings: [String] = []) throws(APIError)
        -> Reply<ClosureOutput>
    {
        try call.state.propose(Command(command)).flatMap { outcome throws(APIError) in
            if case .failed(let failure) = outcome { throw APIError(failure) }
            return try call.read { try $0.accessRequests.record(id, in: call.account) }
        }.map { request throws(APIError) in
            guard let request else { throw .internalFailure }
            return response(request, warnings: warnings)
        }
    }

    func response(_ request: AccessRequestRecord, warnings: [String] = []) -> ClosureOutput {
        ClosureOutput { json in
            json.object("Request", output(request).write)
            if !warnings.isEmpty { json.array("Warnings", warnings) { $0.string($1) } }
        }
    }

    func output(_ request: AccessRequestRecord) -> ClosureOutput {
        ClosureOutput { json in
            json.member("RequestId", request.id)
            json.member("State", "\(request.state)")
            json.member("Person", request.requester.name)
            json.member("Subject", request.requester.subject)
            json.member("Email", ifPresent: request.requester.email)
            json.member("Right", request.right.rawValue)
            if request.right != .admin { json.member("Pattern", request.pattern) }
            json.member("Reason", request.reason)
            json.member("DurationSeconds", request.durationSeconds)
            json.members(approvers: request.approvers, list: request.approverList)
            json.member("RotateAfter", request.rotatesAfter)
            json.member("CreatedAt", request.createdAt)
            json.member("ExpiresAt", request.expiresAt)
            if let time = request.approvedAt { json.member("ApprovedAt", time) }
            json.member("ApprovedBy", ifPresent: request.approvedBy)
            if let time = request.endedAt { json.member("EndedAt", time) }
            json.member("EndedBy", ifPresent: request.endedBy)
            if request.rotation != .none { json.member("Rotation", "\(request.rotation)") }
            json.member("RotationNote", ifPresent: request.rotationNote)
            if request.sessionsMayRemain { json.member("SessionsMayRemain", true) }
            json.member("IsOwn", isRequester(of: request))
            json.member("CanApprove", request.state == .pending && refusal(toAnswer: request) == nil)
            json.member("CanEnd", request.isOpen && canEnd(request))
        }
    }
}

extension APIError {
    static let grantsIgnored = APIError(.accessDenied, AccessGrant.restrictedRoleNote)
    static let secondFactorRequired = APIError(
        .accessDenied, "The grant requires a second factor. Sign in again with one.")
}
