package import AuditRecords
package import ByteCodec
package import Crypto
package import LMDB

/// Changes the cluster's ``ClusterTimeline``. The mutation's account is ignored.
package enum TimelineCommand: Equatable, Sendable {
    /// Records the operator's word that no other cluster serves this region, which makes a copy or a superseded cluster
    /// the successor. It ends no pause.
    case declareSuccession
    /// Starts a timeline after the loss of a majority. The lost nodes may have committed other entries after
    /// `commitIndex`, the last one that the survivor knows to be committed.
    case forkAfterRecovery(commitIndex: UInt64)
    /// Stores a ``RevertRecord``, and makes the cluster a copy whose timeline inherits the entries up to `sharedIndex`.
    /// Does nothing in a restored copy or a superseded cluster.
    case recordRevert(RevertRecord.Evidence, sharedIndex: UInt64)
    /// Sets ``RevertRecord/isAccepted``. Fails with ``StoreFailure/expired`` if the record names another backup.
    case acceptRevert(backup: RevertRecord.NewerBackup?)
    case recovery(RecoveryChange)
}

extension TimelineCommand: StateCommand {
    package static let tags = [50]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.number(UInt8.self) {
        case 1: self = .declareSuccession
        case 2: self = .forkAfterRecovery(commitIndex: try reader.number())
        case 3: self = .recordRevert(try reader.read(), sharedIndex: try reader.number())
        case 4: self = .acceptRevert(backup: try reader.read())
        case 5: self = .recovery(try reader.read())
        default: throw .unknownValue
        }
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        switch self {
        case .declareSuccession: bytes.write(UInt8(1))
        case .forkAfterRecovery(let commitIndex):
            bytes.write(UInt8(2))
            bytes.write(commitIndex)
        case .recordRevert(let evidence, let sharedIndex):
            bytes.write(UInt8(3))
            bytes.write(evidence)
            bytes.write(sharedIndex)
        case .acceptRevert(let backup):
            bytes.write(UInt8(4))
            bytes.write(backup)
        case .recovery(let change):
            bytes.write(UInt8(5))
            bytes.write(change)
        }
    }

    private var mayRevert: Bool {
        switch self {
        case .recordRevert, .recovery(.recordLoss): true
        default: false
        }
    }

    package func effects(in schema: Schema) -> CommandEffects {
        // A revert ends the approved access requests.
        let permissions: CommandEffects.PermissionChange = mayRevert ? .accountRevision : .unchanged
        return CommandEffects(resource: nil, otherResources: [], permissions: permissions, commit: .beforeResponse)
    }
    package var lowDiskExemption: Revocation? { mayRevert ? .pairedLink : nil }
    package var requiresConfirmedTime: Bool { true }
    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }
    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        switch self {
        case .declareSuccession: try transition.declareSuccession(in: &txn)
        case .forkAfterRecovery(let commitIndex): try transition.forkAfterRecovery(at: commitIndex, in: &txn)
        case .recordRevert(let evidence, let sharedIndex):
            try transition.recordRevert(evidence, sharedIndex: sharedIndex, in: &txn)
        case .acceptRevert(let backup): try transition.acceptRevert(backup: backup, in: &txn)
        case .recovery(let change): try transition.execute(change, in: &txn)
        }
        return .done
    }

    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}

/// Refuses a command because a paired region accepts another cluster in this one's place.
package struct TimelineFailure: StateRefusal, CustomStringConvertible {
    package static let tags = [50]

    init() {}

    package init(tag: Int, from reader: inout ByteReader) {}

    package func write(to bytes: inout [UInt8]) { bytes.write(UInt8(Self.tags[0])) }

    package var description: String { "another cluster serves this region; 'conclave status' says what to do" }
}
