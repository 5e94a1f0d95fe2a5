package import AuditRecords
package import ByteCodec
package import Crypto
package import LMDB
internal import Raft
internal import RecoveryRules

/// Changes the ``FormerMembersRow``. The mutation's account is ignored.
package enum ReturnedMembersCommand: Equatable, Sendable {
    /// Tells every node of a recovered cluster which nodes the recovery gave up.
    case recordRecovery(MajorityRecovery)
    case recordReturn(ReturnedMember)
    /// Records the operator's word that these members' changes are rescued, or may be lost. Fails with
    /// ``StoreFailure/expired`` if the reports have changed since.
    case acknowledge(ReturnedMembers)
    /// Makes the cluster of the former members a superseded one. Does nothing the second time for one recovery.
    case stepDown(recoveredAt: Timestamp)
}

extension ReturnedMembersCommand: StateCommand {
    package static let tags = [57]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.number(UInt8.self) {
        case 1: self = .recordRecovery(try reader.read())
        case 2: self = .recordReturn(try reader.read())
        case 3: self = .acknowledge(try reader.read())
        case 4: self = .stepDown(recoveredAt: try reader.read())
        default: throw .unknownValue
        }
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        switch self {
        case .recordRecovery(let recovery): bytes += [1] + recovery.encoded
        case .recordReturn(let member): bytes += [2] + member.encoded
        case .acknowledge(let members): bytes += [3] + members.encoded
        case .stepDown(let time): bytes += [4] + time.encoded
        }
    }

    package func effects(in schema: Schema) -> CommandEffects {
        CommandEffects(resource: nil, otherResources: [], permissions: .unchanged, commit: .beforeResponse)
    }
    package var lowDiskExemption: Revocation? { .pairedLink }
    package var requiresConfirmedTime: Bool { true }
    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }
    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        let stored = try transition.store.get(FormerMembersRow.key, in: txn) ?? FormerMembersRow()
        var row = stored
        switch self {
        case .recordRecovery(let recovery):
            guard !row.recoveries.contains(recovery) else { break }
            row.recoveries = (row.recoveries + [recovery]).suffix(FormerMembersRow.countMax)
        case .recordReturn(let member): row.record(member, at: transition.mutation.at)
        case .acknowledge(let members):
            guard row.returned == members else { throw StoreFailure.expired }
            row.acknowledge(members.members)
            row.returned = nil
        case .stepDown(let time):
            guard !row.steppedDownFor.contains(time) else { break }
            row.steppedDownFor = (row.steppedDownFor + [time]).suffix(FormerMembersRow.countMax)
            try transition.stepDownAfterRecovery(in: &txn)
        }
        if row != stored { try transition.put(row, in: &txn) }
        return .done
    }

    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}
