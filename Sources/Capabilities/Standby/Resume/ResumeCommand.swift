package import ByteCodec
package import LMDB
internal import ParameterStore
package import Replicas
internal import Secrets
package import State

/// Commands with which a restored cluster resumes a region. They ignore the mutation's account.
package enum ResumeCommand: Equatable, Sendable {
    package struct Recovery: Equatable, Sendable {
        var item: EncryptedRecoveredItem
        /// Whether the name was free when the item was chosen. Otherwise a missing item has just been deleted.
        var isNew: Bool
    }

    case hold(region: String, ResumeHold)
    /// Answers with the result of each item. Refused unless the operator has approved taking what the region has.
    case recover(from: String, [Recovery])
    /// Resumes the region if it still has this hold.
    case release(region: String, ResumeHold)
}

/// Encoded as `54 | case | region | members`.
extension ResumeCommand: StandbyStateCommand {
    /// Numbers are never reused.
    private enum Case: UInt8 {
        case hold = 1
        case recover = 2
        case release = 3
    }

    package static let tags = [54]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        let kind: Case = try reader.enumCase()
        let region = try reader.regionName()
        switch kind {
        case .hold: self = .hold(region: region, try ResumeHold(from: &reader))
        case .release: self = .release(region: region, try ResumeHold(from: &reader))
        case .recover:
            let recoveries = try reader.list(max: StateLimits.deliveriesPerBatchMax) { reader throws(DecodingFailure) in
                Recovery(item: try EncryptedRecoveredItem(from: &reader), isNew: try reader.flag())
            }
            self = .recover(from: region, recoveries)
        }
    }

    package func write(to bytes: inout [UInt8]) {
        func writeHeader(_ kind: Case, _ region: String) {
            bytes.write(UInt8(Self.tags[0]))
            bytes.write(kind.rawValue)
            bytes.write(region)
        }
        switch self {
        case .hold(let region, let hold):
            writeHeader(.hold, region)
            hold.write(to: &bytes)
        case .release(let region, let hold):
            writeHeader(.release, region)
            hold.write(to: &bytes)
        case .recover(let region, let recoveries):
            writeHeader(.recover, region)
            bytes.write(list: recoveries) {
                $1.item.write(to: &$0)
                $0.write($1.isNew)
            }
        }
    }

    private var items: [EncryptedRecoveredItem] {
        if case .recover(_, let recoveries) = self { recoveries.map(\.item) } else { [] }
    }

    package var requiresConfirmedTime: Bool { true }

    package var lowDiskExemption: Revocation? { nil }

    package func effects(in schema: Schema) -> CommandEffects {
        CommandEffects(
            resource: nil, otherResources: items.map(\.resource.nameKey),
            permissions: items.isEmpty ? .unchanged : .resourcePolicy, commit: .batched)
    }

    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { items.flatMap(\.wrappedKeys) }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        switch self {
        case .hold(let region, let hold): try transition.save(hold, of: region, in: &txn)
        case .release(let region, let hold): try transition.release(hold, of: region, in: &txn)
        case .recover(let region, let recoveries):
            guard case .approved(.takeNewer, _)? = try transition.store.recovery.resumeHold(of: region, in: txn) else {
                throw RegionFailure.sessionEnded.asFailure
            }
            return .deliveries(try recoveries.map { try transition.recover($0, from: region, in: &txn) })
        }
        return .done
    }
}

extension ResumeCommand: DeliveryCommand {
    package var deliveredChanges: [(resource: ReplicatedResource, attribution: ChangeAttribution?)] {
        items.map { ($0.resource, nil) }
    }
}

extension ReplicatedResource {
    /// Identifies the resource's name, whatever its suffix.
    var nameKey: ResourceKey {
        switch self {
        case .secret(let key, _): key.resource
        case .parameter(let id, _): id.resource
        }
    }
}

extension Transition {
    fileprivate mutating func recover(
        _ recovery: ResumeCommand.Recovery, from region: String, in txn: inout WriteTransaction
    ) throws -> DeliveryResult {
        let item = recovery.item
        if let result = try resultWithoutRecovering(item.resource, from: item.source, isNew: recovery.isNew, in: txn) {
            return result
        }
        let result =
            switch item.content {
            case .secret(let key, let suffix, let content):
                try recoverSecret(key, suffix, as: content, from: region, in: &txn)
            case .parameter(let id, let suffix, let content):
                try recoverParameter(id, suffix, as: content, from: region, in: &txn)
            }
        if result == .done { try finishRecovery(of: item.resource, from: item.source, in: region, &txn) }
        return result
    }

    /// Gives a parameter the replica's content. One that the replica does not continue stays as a `ReplacedParameter`.
    private mutating func recoverParameter(
        _ id: ParameterID, _ suffix: ARNSuffix, as content: ParameterContent<ParameterValue>, from region: String,
        in txn: inout WriteTransaction
    ) throws -> DeliveryResult {
        guard try hasRoom(for: content, as: id, in: txn) else { return .tierFull }
        if let number = try store.parameters.number(of: id, in: txn) {
            let restored = LocalResource(number: number, id: .parameter(id, suffix))
            let row = try store.replicas.replicationRow(of: number, in: txn)
            let isSame = row == nil || row?.resource == restored.id
            if try !isSame || compareHistory(of: id, to: content, in: txn) != .contained {
                try retainReplaced(
                    restored, replacedBy: region, days: ReplacedParameter.divergedRecoveryWindowDays,
                    isNameReused: true, in: &txn)
                // Withdraws the removals that this has queued, since the replicas belong to the recovered parameter.
                for replica in row?.replication.replicas ?? [] where isSame {
                    try delete(DeliveryRow.key(to: replica.region, resource: number), in: &txn)
                }
            }
        }
        try setEnforcesPolicies(false, of: id, in: &txn)
        _ = try storeReplica(content, as: id, in: &txn)
        try setEnforcesPolicies(true, of: id, in: &txn)
        return .done
    }
}
