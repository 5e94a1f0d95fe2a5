internal import API
internal import CommandLine
internal import Crypto
internal import Identities
internal import JSON
internal import LMDB
internal import State

/// Tells a person what they may request, so that the console can offer it where a call is refused.
enum ListRequestableAccess: RequestOperation {
    static let name = "ListRequestableAccess"
    static let cost = CostClass.query
    private static let countMax = 200

    struct Input: InputStructure {
        let name: String?

        init(reading members: inout Members) { name = members.optional("Name", GrantShapes.pattern) }
    }

    static func run(_ input: Input, as caller: RequestCaller) throws(APIError) -> Reply<ClosureOutput> {
        let pattern = try input.name.map { name throws(APIError) in try SecretPattern(input: name) }
        return try caller.call.offload {
            let grants = caller.requestable.filter { grant in pattern.map { grant.covers(.read, on: $0) } ?? true }
            return ClosureOutput { $0.member("Grants", objects: grants.prefix(countMax).map(GrantOutput.init)) }
        }
    }
}

/// Creates a request under the narrowest grant that covers it. Repeating the call returns the pending request.
enum CreateAccessRequest: RequestOperation {
    static let name = "CreateAccessRequest"
    static let cost = CostClass.query
    /// Limits how fast a person can fill the audit trail and notify approvers. Stored requests are counted, so this
    /// must not exceed ``State/Transition/endedRequestsPerPersonMax``.
    static let requestsPerHourMax = 60

    struct Input: InputStructure {
        let scope: AccessScopeInput
        let reason: String
        let durationSeconds: Int64?
        let approvers: String?

        init(reading members: inout Members) {
            scope = AccessScopeInput(right: members.optional("Right", GrantShapes.requestableRight), reading: &members)
            reason = members.required("Reason", StringShape(1...500))
            durationSeconds = members.optional("DurationSeconds", GrantShapes.approvalSeconds)
            approvers = members.optional("Approvers", StringShape(1...GrantShapes.approversByteCountMax))
        }
    }

    static func run(_ input: Input, as caller: RequestCaller) throws(APIError) -> Reply<ClosureOutput> {
        let call = caller.call
        let (right, pattern) = try input.scope.validated()
        guard !pattern.hasVariables else { throw APIError(.validation, "A request cannot have a variable.") }
        guard !input.reason.trimmed.isEmpty else { throw APIError(.validation, "Give a reason for the approvers.") }
        guard let person = caller.person, let identity = caller.identity else {
            throw APIError(
                .accessDenied, "Only a person who has signed in can request access. Run 'conclave login' first.")
        }
        guard !caller.areGrantsIgnored else { throw .grantsIgnored }
        return try call.offload {
            let (grant, terms) = try chooseGrant(for: right, on: pattern, input, caller)
            return (grant, terms, try coversPersonalLogin(pattern, call))
        }.flatMap { grant, terms, coversPersonalLogin throws(APIError) in
            let random = SHA256.hash(SecureRandom.bytes(16).span.bytes).hex.prefix(AccessRequestRecord.idByteCount / 2)
            let addresses = caller.addresses.filter { $0 != person.email }
            let request = AccessRequestRecord(
                id: AccessRequestRecord.idPrefix(of: person.subject) + random, account: call.account,
                grantID: grant.id, requester: person, right: right, pattern: pattern.text, reason: input.reason,
                durationSeconds: input.durationSeconds ?? min(terms.maxSeconds, GrantShapes.approvalSecondsDefault),
                approvers: terms.approvers, rotatesAfter: terms.rotatesAfter, createdAt: call.now,
                grantExpiresAt: grant.expiresAt.map { Timestamp(millisecondsSince1970: $0 * 1_000) },
                approverList: terms.approverList,
                unverifiedAddresses: Array(addresses.prefix(AccessRequestRecord.listCountMax)),
                coversPersonalLogin: coversPersonalLogin)
            let open = try call.store.runQuery { try $0.accessRequests.open(of: identity, in: call.account) }
            let duplicate = open.map(caller.current).first {
                $0.state == .pending
                    && ($0.grantID, $0.right, $0.pattern, $0.reason, $0.durationSeconds)
                        == (grant.id, right, pattern.text, input.reason, request.durationSeconds)
            }
            if duplicate == nil { try checkLimits(for: request, open: open, call) }
            caller.addToAuditRecord((duplicate ?? request).id)
            if let duplicate { return .now(caller.response(duplicate)) }
            return try caller.propose(.create(request), on: request.id)
        }
    }

    private static func coversPersonalLogin(_ pattern: SecretPattern, _ call: Call) throws(APIError) -> Bool {
        let registries = call.services.state.components(of: (any PersonalLoginRegistry).self)
        return try call.store.runQuery { _ in
            try registries.contains { try $0.hasLogin(matching: pattern, in: call.account) }
        }
    }

    /// Refuses a request before it is proposed, so that the refusal costs no log entry.
    private static func checkLimits(for request: AccessRequestRecord, open: [AccessRequestRecord], _ call: Call)
        throws(APIError)
    {
        let idPrefix = AccessRequestRecord.idPrefix(of: request.requester.subject)
        let (failure, ended) = try call.store.runQuery { store in
            try store.environment.read { txn in
                (
                    try store.accessRequests.openRequestLimitFailure(idPrefix: idPrefix, in: request.account, txn),
                    try store.rows(AccessRequestRecord.key(isOpen: false, request.account, idPrefix), in: txn)
                )
            }
        }
        if let failure { throw failure.apiError }
        let hourAgo = request.createdAt.adding(milliseconds: -3_600_000)
        guard (open + ended).count(where: { $0.createdAt > hourAgo }) < requestsPerHourMax else {
            throw APIError(
                .limitExceeded, "A person can make \(requestsPerHourMax) requests in an hour. Try again later.")
        }
    }

    private static func chooseGrant(
        for right: SecretGrant.Access, on pattern: SecretPattern, _ input: Input, _ caller: RequestCaller
    ) throws(APIError) -> (grant: AccessGrant, terms: AccessGrant.ApprovalTerms) {
        let covering = caller.requestable.compactMap { grant in grant.approval.map { (grant: grant, terms: $0) } }
            .filter {
                $0.grant.covers(right, on: pattern) && input.approvers.map($0.terms.hasApprover) != false
            }
        guard let longest = covering.map(\.terms.maxSeconds).max() else {
            let offers = caller.requestable.prefix(10).map {
                "\($0.right)\($0.right == .admin ? "" : " " + $0.pattern) from \($0.approval?.approvers ?? "")"
            }
            throw APIError(
                .accessDenied,
                "No grant lets you request this. "
                    + (offers.isEmpty
                        ? "Ask an administrator for one." : "You can request: \(offers.joined(separator: ", "))."))
        }
        let longEnough = covering.filter { input.durationSeconds ?? 0 <= $0.terms.maxSeconds }
        guard !longEnough.isEmpty else {
            throw APIError(.validation, "You can request this for at most \(DurationText.text(longest)).")
        }
        guard let choice = longEnough.first(where: { caller.hasSecondFactor(for: $0.grant) }) else {
            throw .secondFactorRequired
        }
        return choice
    }
}

/// Lists the requests that the caller may see, newest first.
enum ListAccessRequests: RequestOperation {
    static let name = "ListAccessRequests"
    static let cost = CostClass.query
    private static let pageSize = 200

    struct Input: InputStructure {
        let id: String?
        let includesEnded: Bool
        let token: String?

        init(reading members: inout Members) {
            id = members.optional("RequestId", GrantShapes.requestID)
            includesEnded = members.flag("IncludeEnded")
            token = members.optional("NextToken", StringShape(1...64))
        }
    }

    static func run(_ input: Input, as caller: RequestCaller) throws(APIError) -> Reply<ClosureOutput> {
        if let request = try input.id.map({ id throws(APIError) in try caller.find(id) }) {
            return .now(ClosureOutput { $0.member("Requests", objects: [caller.output(request)]) })
        }
        guard caller.canSeeAnyRequest else {
            return .now(ClosureOutput { $0.member("Requests", objects: [ClosureOutput]()) })
        }
        let cursor = input.token.flatMap(RequestPosition.init(token:))
        guard cursor != nil || input.token == nil else { throw .invalidNextToken }
        return try caller.call.readOffloaded { store in
            let found = try store.accessRequests.newest(
                in: caller.call.account, includingEnded: input.includesEnded, before: cursor, limit: pageSize + 1
            ) { caller.canSee($0) && (input.includesEnded || caller.current($0).isOpen) }
            return ClosureOutput { json in
                json.member("Requests", objects: found.prefix(pageSize).map { caller.output(caller.current($0)) })
                if found.count > pageSize { json.member("NextToken", RequestPosition(found[pageSize - 1]).token) }
            }
        }
    }
}

struct RequestIDInput: InputStructure {
    let id: String

    init(reading members: inout Members) { id = members.required("RequestId", GrantShapes.requestID) }
}

enum ApproveAccessRequest: RequestOperation {
    typealias Input = RequestIDInput

    static let name = "ApproveAccessRequest"

    static func run(_ input: RequestIDInput, as caller: RequestCaller) throws(APIError) -> Reply<ClosureOutput> {
        try caller.answer(input.id, isApproved: true)
    }
}

enum DenyAccessRequest: RequestOperation {
    typealias Input = RequestIDInput

    static let name = "DenyAccessRequest"

    static func run(_ input: RequestIDInput, as caller: RequestCaller) throws(APIError) -> Reply<ClosureOutput> {
        try caller.answer(input.id, isApproved: false)
    }
}

/// Withdraws a pending request, or ends an approved one. Succeeds if the request has ended already.
enum EndAccessRequest: RequestOperation {
    typealias Input = RequestIDInput

    static let name = "EndAccessRequest"

    static func run(_ input: RequestIDInput, as caller: RequestCaller) throws(APIError) -> Reply<ClosureOutput> {
        let request = try caller.find(input.id)
        guard caller.canEnd(request) else {
            throw APIError(
                .accessDenied, "Only the requester, an approver or a caller with conclave:\(name) can end a request.")
        }
        guard request.isOpen else { return .now(caller.response(request)) }
        return try caller.propose(
            request.state == .pending ? .withdraw(request.id, by: caller.name) : .end([request.id], by: caller.name),
            on: request.id)
    }
}

extension RequestCaller {
    /// Repeating one's own answer succeeds, and changes nothing.
    fileprivate func answer(_ id: String, isApproved: Bool) throws(APIError) -> Reply<ClosureOutput> {
        let request = try find(id)
        if let refusal = refusal(toAnswer: request) { throw refusal }
        if (request.state, isApproved ? request.approvedBy : request.endedBy) == (
            isApproved ? .approved : .denied, name
        ) {
            return .now(response(request))
        }
        guard request.state == .pending, let person else { throw AccessRequestFailure.notPending.apiError }
        return try propose(
            .answer(id, isApproved: isApproved, by: person, team: request.approvers), on: id,
            warnings: isApproved ? request.right.temporaryAccessWarnings(byApproval: true) : [])
    }
}
