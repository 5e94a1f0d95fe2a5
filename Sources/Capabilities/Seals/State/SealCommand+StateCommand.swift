package import AuditRecords
package import ByteCodec
package import Crypto
package import LMDB
internal import Raft
package import State

extension State.Command {
    /// Seal commands ignore the mutation's account.
    static func seals(_ command: SealCommand) -> Self { Self(command) }
}

extension SealCommand: StateCommand {
    package static let tags = [27]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.sealCommand() }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(self)
    }

    package func effects(in schema: Schema) -> CommandEffects { .none }
    package var lowDiskExemption: Revocation? { nil }
    package var requiresConfirmedTime: Bool { true }
    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }
    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }
    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
    }

    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {
        switch self {
        case .setOwnSeals(let node, _):
            transition.recordSystemEvent(SealsAuditAction.sealRegistered, ["node": "\(node)"])
        case .addShared, .removeShared, .close: break
        }
    }

    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}
