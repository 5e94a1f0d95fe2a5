package import AuditRecords
package import ByteCodec
package import Crypto
package import LMDB
internal import Secrets
package import State

extension Command {
    static func function(_ command: FunctionCommand) -> Command { Command(command) }
}

extension FunctionCommand: StateCommand {
    package static let tags = [22]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        self = try reader.functionCommand()
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(self)
    }

    package var level: FeatureLevel {
        switch self {
        case .putCode, .dropUpload, .put, .invoke, .claim, .complete, .expire, .forget: .v0_5
        case .resumeAll: .v0_9
        }
    }

    package func effects(in schema: Schema) -> CommandEffects {
        switch self {
        // A function's policy is read without waiting for a commit, so the change must be committed before the
        // response.
        case .put: CommandEffects(resource: nil, others: [], rights: .ofResource, commit: .beforeAnswer)
        // Expiry may end a rotation step, but the command does not name the secret whose readers would have to wait. It
        // therefore commits before the response.
        case .expire: CommandEffects(resource: nil, others: [], rights: .unchanged, commit: .beforeAnswer)
        case .complete(_, _, let secret, _):
            CommandEffects(resource: secret?.rawValue, others: [], rights: .unchanged, commit: .whenDue)
        case .putCode, .dropUpload, .invoke, .claim, .forget, .resumeAll: .none
        }
    }

    package var revocation: Revocation? {
        switch self {
        // Updating or deleting a function can revoke access, since its row holds its policy and tags. While a disk is
        // low, new code is refused before it gets here.
        case .put(_, let known, _): known == nil ? nil : .policy
        case .putCode, .dropUpload, .invoke, .claim, .complete, .expire, .forget, .resumeAll: nil
        }
    }

    package var requiresConfirmedTime: Bool {
        switch self {
        // This mutation carries the time at which its caller began to wait, not the current time.
        case .forget: false
        case .putCode, .dropUpload, .put, .invoke, .claim, .complete, .expire, .resumeAll: true
        }
    }

    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }

    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) throws -> Digest? {
        switch self {
        case .complete(_, _, let secret, _): try transition.protection(ofSecret: secret, in: txn)
        case .putCode, .dropUpload, .put, .invoke, .claim, .expire, .forget, .resumeAll: nil
        }
    }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
    }
    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}
