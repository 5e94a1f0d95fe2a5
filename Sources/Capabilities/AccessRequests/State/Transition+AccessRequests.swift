internal import AuditRecords
internal import Identities
internal import JSON
internal import LMDB
internal import Operator
internal import State

/// Applies ``AccessRequestCommand`` to the state.
extension Transition {
    static let openRequestsPerPersonMax = 20
    static let openRequestsPerAccountMax = 1_000
    /// Beyond this, a person's oldest ended requests are removed early. The audit trail still has them. Approved
    /// requests are counted apart from the others, so that a person cannot push their approvals out of the list.
    static let endedRequestsPerPersonMax = 100

    mutating func createAccessRequest(_ request: AccessRequestRecord, in txn: inout WriteTransaction) throws {
        let account = mutation.account
        let idPrefix = AccessRequestRecord.idPrefix(of: request.requester.subject)
        guard request.state == .pending, request.account == account, request.id.hasPrefix(idPrefix),
            try store.accessRequests.record(request.id, in: account, txn) == nil
        else { throw StoreFailure.accessChanged }
        if let failure = try store.accessRequests.openRequestLimitFailure(idPrefix: idPrefix, in: account, txn) {
            throw StoreFailure.refusal(failure)
        }
        let ended = try store.rows(AccessRequestRecord.key(isOpen: false, account, idPrefix), in: txn).filter {
            $0.rotation != .pending
        }.sorted { ($0.createdAt, $0.id) < ($1.createdAt, $1.id) }
        for group in [ended.filter { $0.approvedAt == nil }, ended.filter { $0.approvedAt != nil }] {
            for old in group.dropLast(Self.endedRequestsPerPersonMax) { try delete(old.key, in: &txn) }
        }
        try put(request, at: request.key, in: &txn)
    }

    mutating func answerAccessRequest(
        _ id: String, isApproved: Bool, by person: AccessRequestRecord.Person, of team: String,
        in txn: inout WriteTransaction
    ) throws {
        guard var request = try store.accessRequests.record(id, in: mutation.account, txn), request.state == .pending,
            mutation.at < request.expiresAt
        else { throw StoreFailure.refusal(AccessRequestFailure.notPending) }
        guard !person.mayBeSame(as: request.requester) else {
            throw StoreFailure.refusal(AccessRequestFailure.ownRequest)
        }
        guard person.issuer == request.requester.issuer, team.hasSameBytes(as: request.approvers) else {
            throw StoreFailure.refusal(AccessRequestFailure.notApprover)
        }
        guard isApproved else { return try close(request, as: .denied, by: person.name, in: &txn) }
        request.state = .approved
        request.approvedAt = mutation.at
        request.approvedBy = person.name
        try put(request, at: request.key, in: &txn)
        try advanceAccountRevision(in: &txn)
    }

    mutating func withdrawAccessRequest(_ id: String, by name: String, in txn: inout WriteTransaction) throws {
        guard let request = try store.accessRequests.record(id, in: mutation.account, txn), request.isOpen else {
            return
        }
        // If it was approved meanwhile, the proposer retries with a command that invalidates cached permissions.
        guard request.state == .pending else { throw StoreFailure.accessChanged }
        try close(request, as: .ended, by: name, in: &txn)
    }

    /// - Parameter name: Nil closes only the requests whose time is over.
    mutating func closeAccessRequests(_ ids: [String], endedBy name: String?, in txn: inout WriteTransaction) throws {
        for id in ids {
            guard let request = try store.accessRequests.record(id, in: mutation.account, txn), request.isOpen,
                name != nil || request.expiresAt <= mutation.at
            else { continue }
            try close(request, as: .ended, by: name, in: &txn)
        }
    }

    mutating func removeAccessRequests(_ ids: [String], in txn: inout WriteTransaction) throws {
        for id in ids {
            guard let request = try store.accessRequests.record(id, in: mutation.account, txn),
                request.removableAt.map({ $0 <= mutation.at }) == true
            else { continue }
            try delete(request.key, in: &txn)
        }
    }

    mutating func recordRotation(
        after id: String, _ result: AccessRequestRecord.Rotation, note: String, in txn: inout WriteTransaction
    ) throws {
        guard var request = try store.accessRequests.record(id, in: mutation.account, txn), request.rotation == .pending
        else { return }
        request.rotation = result
        request.rotationNote = note.isEmpty ? nil : note
        try put(request, at: request.key, in: &txn)
    }

    fileprivate mutating func close(
        _ request: AccessRequestRecord, as state: AccessRequestRecord.State, by name: String?,
        in txn: inout WriteTransaction
    ) throws {
        let closed = request.closed(as: state, by: name, at: mutation.at)
        try delete(request.key, in: &txn)
        try put(closed, at: closed.key, in: &txn)
        if request.state == .approved { try advanceAccountRevision(request.account, in: &txn) }
        recordSystemEvent(
            AccessRequestsAuditAction.accessRequestClosed, of: "conclave",
            [
                "accessRequest": request.id, "state": "\(closed.state)", "person": request.requester.name,
                "by": closed.endedBy,
            ]
        ) { $0.add(.account, request.account.description) }
    }
}

/// Ends all open requests after a restore, a revert or the loss of a quorum, since the lost entries may have ended them.
/// A rejoin ends them too, since people may have been removed in the region that took over.
struct RefoundingObserver: StateObserver {
    func handle(_ event: StateEvent, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        let cause: String
        switch event {
        case .refounded(let isRestored): cause = isRestored ? "a restore" : "a recovery"
        case .reverted: cause = "a revert"
        case .rejoined: cause = "a rejoin"
        default: return
        }
        for request in try transition.store.rows(AccessRequestRecord.key(isOpen: true, nil), in: txn) {
            try transition.close(request, as: .ended, by: cause, in: &txn)
        }
    }

    func separateFromOriginal(_ store: StateStore, in txn: inout WriteTransaction) throws {}
}
