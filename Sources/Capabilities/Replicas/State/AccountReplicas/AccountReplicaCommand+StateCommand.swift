package import AuditRecords
package import ByteCodec
package import Crypto
package import LMDB
internal import Secrets
package import State

extension Command {
    package static func accountReplica(_ command: AccountReplicaCommand) -> Command { Command(command) }
}

extension AccountReplicaCommand: StateCommand {
    package static let tags = [28]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        self = try reader.accountReplicaCommand()
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(self)
    }

    /// These commands can change permissions, since a copy can change the secret's type.
    package func effects(in schema: Schema) -> CommandEffects {
        let others: [ResourceKey] =
            switch self {
            case .copy(_, _, let copy): [copy.resource]
            case .create, .promote, .associate, .disassociate, .recordFailure: []
            }
        return CommandEffects(
            resource: secret.name.rawValue, otherResources: others, permissions: .resourceAttributes, commit: .batched)
    }

    package var lowDiskExemption: Revocation? {
        switch self {
        case .disassociate: .policy
        case .create, .promote, .associate, .copy, .recordFailure: nil
        }
    }

    package var requiresConfirmedTime: Bool { true }

    package func wrappedKeys(of account: AccountID) -> [WrappedKey] {
        switch self {
        case .create(let command, _): WrappedKey.dataKey(of: command.version?.value)
        case .copy(_, _, let copy): copy.wrappedKeys
        case .promote, .associate, .disassociate, .recordFailure: []
        }
    }

    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) throws -> Digest? {
        try transition.accessFingerprint(ofSecret: secret.name, in: txn)
    }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
    }
    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}

    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {
        if let answer = outcome.secretAnswer { fields.add(answer, writing: nil) }
    }
}
