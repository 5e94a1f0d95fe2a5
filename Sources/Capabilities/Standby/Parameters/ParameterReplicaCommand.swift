internal import AuditRecords
package import ByteCodec
package import LMDB
package import ParameterStore
package import Replicas
package import State

/// Commands for replicas of parameters. They ignore the mutation's account.
package enum ParameterReplicaCommand: Equatable, Sendable {
    /// Answers with the result of each copy.
    case deliver(from: String, session: UInt64, [ParameterCopy<ParameterValue>])
    /// Makes those of the parameters that are replicas of that region primaries.
    case takeOver(from: String, [ParameterID])
    /// Makes a replica an independent parameter.
    case detach(ParameterID)
    case restoreReplaced(ParameterID, ReplacedParameter.Key)
    /// Destroys those of the replaced parameters whose recovery window has ended.
    case purgeReplaced([ReplacedParameter.Key])

    /// Maximum number of parameters in one takeover or purge.
    package static let countMax = 128
}

extension Command {
    package static func parameterReplicas(_ command: ParameterReplicaCommand) -> Command { Command(command) }
}

/// Encoded as `38 | case | members`.
extension ParameterReplicaCommand: StandbyStateCommand {
    /// Numbers are never reused.
    private enum Case: UInt8 {
        case deliver = 1
        case takeOver = 2
        case detach = 3
        case restoreReplaced = 4
        case purgeReplaced = 5
    }

    package static let tags = [38]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.enumCase() as Case {
        case .deliver:
            self = .deliver(
                from: try reader.regionName(), session: try reader.number(),
                try reader.parameterCopies { reader throws(DecodingFailure) in try reader.parameterValue() })
        case .takeOver:
            self = .takeOver(
                from: try reader.regionName(),
                try reader.list(max: Self.countMax) { reader throws(DecodingFailure) in try reader.parameterID() })
        case .detach: self = .detach(try reader.parameterID())
        case .restoreReplaced: self = .restoreReplaced(try reader.parameterID(), try .init(from: &reader))
        case .purgeReplaced:
            self = .purgeReplaced(
                try reader.list(max: Self.countMax) { reader throws(DecodingFailure) in try .init(from: &reader) })
        }
    }

    package func write(to bytes: inout [UInt8]) {
        func writeHeader(_ kind: Case) {
            bytes.write(UInt8(Self.tags[0]))
            bytes.write(kind.rawValue)
        }
        switch self {
        case .deliver(let region, let session, let copies):
            writeHeader(.deliver)
            bytes.write(region)
            bytes.write(session)
            bytes.write(list: copies) { bytes, copy in copy.write(to: &bytes) { $0.write($1) } }
        case .takeOver(let region, let ids):
            writeHeader(.takeOver)
            bytes.write(region)
            bytes.write(list: ids) { $0.write($1) }
        case .detach(let id):
            writeHeader(.detach)
            bytes.write(id)
        case .restoreReplaced(let id, let key):
            writeHeader(.restoreReplaced)
            bytes.write(id)
            key.write(to: &bytes)
        case .purgeReplaced(let keys):
            writeHeader(.purgeReplaced)
            bytes.write(list: keys) { $1.write(to: &$0) }
        }
    }

    package var requiresConfirmedTime: Bool { true }

    package var lowDiskExemption: Revocation? {
        guard case .deliver(_, _, let copies) = self else { return nil }
        return copies.allSatisfy { $0.content == nil } ? .fromPairedCluster : nil
    }

    package func effects(in schema: Schema) -> CommandEffects {
        let ids: [ParameterID] =
            switch self {
            case .deliver(_, _, let copies): copies.map(\.id)
            case .takeOver(_, let ids): ids
            case .detach(let id), .restoreReplaced(let id, _): [id]
            case .purgeReplaced: []
            }
        return CommandEffects(
            resource: nil, otherResources: ids.map(\.resource),
            permissions: ids.isEmpty ? .unchanged : .resourceAttributes, commit: .batched)
    }

    package func wrappedKeys(of account: AccountID) -> [WrappedKey] {
        guard case .deliver(_, _, let copies) = self else { return [] }
        return copies.flatMap { $0.content?.wrappedKeys(of: $0.id) ?? [] }
    }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        switch self {
        case .deliver(let region, let session, let copies):
            return .deliveries(try transition.receive(copies, from: region, session: session, in: &txn))
        case .takeOver(let region, let ids): try transition.takeOver(ids, from: region, in: &txn)
        case .detach(let id): try transition.detach(id, in: &txn)
        case .restoreReplaced(let id, let key): try transition.restoreReplaced(id, at: key, in: &txn)
        case .purgeReplaced(let keys): try transition.purgeReplacedParameters(keys, in: &txn)
        }
        return .done
    }

    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {
        guard case .deliver(let region, _, let copies) = self, case .deliveries(let results)? = outcome.regionAnswer
        else { return }
        for (copy, result) in zip(copies, results) where copy.isAlwaysAudited(with: result) {
            transition.auditEvent(
                .replicationReceived, on: copy.resource, region: region, error: result == .done ? nil : "\(result)")
        }
    }
}

extension ParameterCopy {
    /// False for the deliveries that a rule may retry indefinitely, including a successful one whose older versions are
    /// blocked. The sender audits a failure once, and `apply` audits such a delivery only if it changes the replica.
    fileprivate func isAlwaysAudited(with result: DeliveryResult) -> Bool {
        switch change {
        case .stored, .blocked: result != .done && !result.isRetryable && result.isAuditedByReceiver
        case .removed, .primaryDeleted, .detached, .resendRequested: true
        }
    }
}
