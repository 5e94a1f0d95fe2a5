package import AuditRecords
internal import ByteCodec
internal import LMDB
internal import Raft
internal import Requests

/// Applies audit anchors, and stores the pending audit records of a mutation. The text of those records is part of the
/// replicated state, so changing it requires a new ``FeatureLevel``.
extension Transition {
    mutating func execute(_ command: AnchorTrailCommand, in txn: inout WriteTransaction) throws -> Outcome {
        var anchor = try store.auditAnchor(of: command.node, in: txn)
        let extendsAnchor = command.head.count > anchor.head.count || command.head == anchor.head
        guard anchor.head == command.previousHead, extendsAnchor || command.missingRange != nil else {
            throw StoreFailure.expired
        }
        anchor.head = command.head
        if let loss = command.missingRange {
            anchor.losses = anchor.losses.prefix(AuditAnchor.missingRangesMax - 1) + [loss]
        }
        try seal(tables.audit, key: AuditAnchor.key(command.node).span.bytes, in: &txn) { anchor.write(to: &$0) }
        for key in command.clearedKeys { try remove(pendingKey: key, in: &txn) }
        return .done
    }

    /// Stores the mutation's pending audit records. Called after a command that was not refused.
    mutating func addPendingRecords(of origin: MutationOrigin, for outcome: Outcome, in txn: inout WriteTransaction)
        throws
    {
        mutation.command.value.recordSystemEvents(of: outcome, in: &self)
        if mutation.level >= .v0_8, systemEvents.isEmpty, let call = origin.callRecord {
            let key = PendingAuditRecords.Key(node: origin.node, requestID: call.requestID)
            deferredRecords.inputsByKey[key] = .init(
                origin: origin, command: mutation.command, outcome: outcome, index: index, keyTerm: position.keyTerm)
            // Hashes only the key, since the log entry and its outcome determine the row.
            recordChange(.put, tables.audit, key.bytes.span.bytes, RawSpan())
        } else if origin.callRecord != nil || !systemEvents.isEmpty {
            let pendingRecords = PendingAuditRecords(
                PendingAuditRecords.Key(node: origin.node, index: index), origin, for: outcome, of: mutation.command,
                systemEvents: systemEvents)
            try seal(tables.audit, key: pendingRecords.key.bytes.span.bytes, in: &txn) { pendingRecords.write(to: &$0) }
        }
    }

    private mutating func remove(pendingKey: PendingAuditRecords.Key, in txn: inout WriteTransaction) throws {
        let key = pendingKey.bytes
        // A call with several mutations may have both a deferred and a stored row.
        let wasDeferred = deferredRecords.inputsByKey.removeValue(forKey: pendingKey) != nil
        let wasStored = try tables.audit.raw.delete(key.span.bytes, in: &txn)
        if wasDeferred || wasStored { recordChange(.delete, tables.audit, key.span.bytes, RawSpan()) }
    }

    /// Audits a system event of the cluster itself.
    package mutating func recordSystemEvent(
        _ action: some AuditAction, _ details: KeyValuePairs<String, String?> = [:], error: String? = nil
    ) {
        recordSystemEvent(action, of: "conclave", details, error: error) { _ in }
    }

    /// Audits a system event of a service, if the mutation comes from a node that keeps an audit trail.
    ///
    /// - Parameter addResource: Adds the fields that identify the affected resource.
    package mutating func recordSystemEvent(
        _ action: some AuditAction, of service: String, _ details: KeyValuePairs<String, String?> = [:],
        error: String? = nil, addResource: (inout AuditFields) -> Void
    ) {
        guard mutation.origin != nil else { return }
        var fields = AuditFields(.act, action, of: service, details)
        addResource(&fields)
        fields.add(.errorMessage, error)
        let id = AuditID(high: mutation.id.high, low: mutation.id.low &+ UInt64(systemEvents.count))
        systemEvents.append(
            AuditRecord(fields.with(error == nil ? .ok : .failed), at: mutation.at.millisecondsSince1970, requestID: id)
        )
    }
}
