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
}

extension TimelineCommand: StateCommand {
    package static let tags = [50]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.number(UInt8.self) {
        case 1: self = .declareSuccession
        case 2: self = .forkAfterRecovery(commitIndex: try reader.number())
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
        }
    }

    package var level: FeatureLevel { .v0_11 }
    package func effects(in schema: Schema) -> CommandEffects {
        CommandEffects(resource: nil, otherResources: [], permissions: .unchanged, commit: .beforeResponse)
    }
    package var lowDiskExemption: Revocation? { nil }
    package var requiresConfirmedTime: Bool { true }
    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }
    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        switch self {
        case .declareSuccession: try transition.declareSuccession(in: &txn)
        case .forkAfterRecovery(let commitIndex): try transition.forkAfterRecovery(at: commitIndex, in: &txn)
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
