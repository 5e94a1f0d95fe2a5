package import AuditRecords
package import ByteCodec
package import Crypto
package import LMDB

extension Command {
    /// The mutation's account is ignored.
    package static func rekey(_ command: RekeyCommand) -> Command { Command(command) }
}

extension RekeyCommand: StateCommand {
    package static let tags = [26]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.rekeyCommand() }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(self)
    }

    /// Invalidates cached permissions whenever the keys that verify requests, or their wrapping, may change.
    package func effects(in schema: Schema) -> CommandEffects {
        let (permissions, commit): (CommandEffects.PermissionChange, CommandEffects.CommitMode) =
            switch self {
            case .requestRotation, .requestWithSessionKey: (.unchanged, .batched)
            case .reserveKeyTerm: (.unchanged, .withSync)
            case .advancePhase: (.accountRevision, .withSync)
            case .sweep(let table) where table == .accounts: (.accountRevision, .beforeResponse)
            case .sweep(let table):
                (
                    .unchanged,
                    schema.sweep(of: table)?.rule.allowsConcurrentReads == true ? .concurrentWithReads : .batched
                )
            }
        return CommandEffects(resource: nil, otherResources: [], permissions: permissions, commit: commit)
    }

    package var lowDiskExemption: Revocation? { nil }
    package var requiresConfirmedTime: Bool { true }
    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }
    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }
    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
    }
    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}
