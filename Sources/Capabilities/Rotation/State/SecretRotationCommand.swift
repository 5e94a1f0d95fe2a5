package import AuditRecords
package import ByteCodec
package import Crypto
package import LMDB
internal import RotationClient
package import Secrets
package import State

/// A ``RotationCommand`` and the secret that it targets, in the mutation's account.
package struct SecretRotationCommand: Equatable, Sendable {
    let secret: SecretReference
    let command: RotationCommand
}

extension Command {
    package static func rotation(_ secret: SecretReference, _ command: RotationCommand) -> Command {
        Command(SecretRotationCommand(secret: secret, command: command))
    }
}

extension SecretRotationCommand: StateCommand {
    package static let tags = [21]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(secret: try reader.read(), command: try reader.read())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(secret)
        bytes.write(command)
    }

    package var level: FeatureLevel {
        switch command {
        case .bindLogin, .test(_, _, .some), .beginCheck(_, _, .some), .checkLoginIfDue, .restoreSecret,
            .rotate(_, _, .ending), .rotate(_, _, .now(_, true)), .withdraw:
            .v0_14
        default: .oldestServed
        }
    }

    package func effects(in schema: Schema) -> CommandEffects {
        let permissionChange: CommandEffects.PermissionChange =
            switch command {
            // Policy conditions can refer to the rotation function.
            case .rotate, .resumeDormant, .bindLogin: .resourceAttributes
            case .test, .cancel, .retry, .abandon, .startIfDue, .beginCheck, .checkLogin, .reschedule, .checkLoginIfDue,
                .restoreSecret, .withdraw:
                .unchanged
            }
        return CommandEffects(
            resource: secret.name.rawValue, otherResources: [], permissions: permissionChange, commit: .polled)
    }

    package var lowDiskExemption: Revocation? { nil }
    package var requiresConfirmedTime: Bool { true }

    package func wrappedKeys(of account: AccountID) -> [WrappedKey] {
        switch command {
        case .test(_, let copy, _): WrappedKey.dataKey(of: copy.value)
        case .rotate(_, _, .later(let copy)): WrappedKey.dataKey(of: copy?.value)
        case .rotate(_, _, .now), .rotate(_, _, .ending), .bindLogin, .cancel, .retry, .abandon, .startIfDue,
            .beginCheck, .checkLogin,
            .resumeDormant,
            .reschedule, .checkLoginIfDue, .restoreSecret, .withdraw:
            []
        }
    }

    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) throws -> Digest? {
        try transition.accessFingerprint(ofSecret: secret.name, in: txn)
    }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(command, on: secret, in: &txn)
    }

    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}

    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {
        if let answer = outcome.secretAnswer { fields.add(answer, writing: nil) }
    }
}
