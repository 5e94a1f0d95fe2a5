import ByteCodec
package import Secrets
internal import State

/// Commands for a replica in another account of this region (behaviour section 10).
package enum AccountReplicaCommand: Equatable, Sendable {
    // Proposed in the replica's account.
    case create(CreateSecret, primary: SecretARN)
    /// Turns the replica into a standalone secret.
    case promote(SecretReference)

    // Proposed in the primary's account.
    case associate(SecretReference, replica: SecretARN, role: String?)
    case disassociate(SecretReference, replica: SecretARN)
    /// Updates the replica. The leader read the primary after its change at `logIndex`, and encrypted the
    /// values for the replica.
    case copy(SecretReference, logIndex: UInt64, SecretCopy<ReplicaValue>)
    /// Records that the leader could not copy the primary's change at `logIndex`.
    case recordFailure(SecretReference, logIndex: UInt64, DeliveryResult)

    /// The secret in the mutation's account that the command targets.
    var secret: SecretReference {
        switch self {
        case .create(let command, _): command.secret
        case .promote(let secret), .associate(let secret, _, _), .disassociate(let secret, _), .copy(let secret, _, _),
            .recordFailure(let secret, _, _):
            secret
        }
    }
}

/// Numbers are never reused.
private enum AccountReplicaTag: UInt8 {
    case create = 1
    case promote = 2
    case associate = 3
    case disassociate = 4
    case copy = 5
    case recordFailure = 6
}

extension ByteWriter {
    private mutating func write(_ tag: AccountReplicaTag, _ secret: SecretReference) {
        write(tag.rawValue)
        write(secret)
    }

    mutating func write(_ command: AccountReplicaCommand) {
        switch command {
        case .create(let secret, let primary):
            write(AccountReplicaTag.create.rawValue)
            write(secret)
            write(primary)
        case .promote(let secret): write(.promote, secret)
        case .associate(let secret, let replica, let role):
            write(.associate, secret)
            write(replica)
            write(optional: role) { $0.write($1) }
        case .disassociate(let secret, let replica):
            write(.disassociate, secret)
            write(replica)
        case .copy(let secret, let logIndex, let copy):
            write(.copy, secret)
            write(logIndex)
            write(replica: copy)
        case .recordFailure(let secret, let logIndex, let result):
            write(.recordFailure, secret)
            write(logIndex)
            write(result)
        }
    }
}

extension ByteReader {
    mutating func accountReplicaCommand() throws(DecodingFailure) -> AccountReplicaCommand {
        switch try enumCase() as AccountReplicaTag {
        case .create: .create(try createSecret(), primary: try arn())
        case .promote: .promote(try reference())
        case .associate: .associate(try reference(), replica: try arn(), role: try replicationRole())
        case .disassociate: .disassociate(try reference(), replica: try arn())
        case .copy: .copy(try reference(), logIndex: try number(), try replicaCopy())
        case .recordFailure: .recordFailure(try reference(), logIndex: try number(), try deliveryResult())
        }
    }

    /// An ARN has up to 2,048 characters.
    mutating func replicationRole() throws(DecodingFailure) -> String? { try optionalText(max: 4 * 2_048) }
}
