internal import Crypto
internal import FoundationEssentials
internal import Keyring
internal import Node
internal import Operator
internal import ParameterStore
internal import Secrets
internal import State
internal import Telemetry

/// Proposes the writes of `undo` and `restore-secret` through the admin socket. Its methods block.
struct RestoreWriter: Sendable {
    let client: AdminClient
    let keyring: Keyring
    let schema: Schema
    let undoSince: Timestamp?

    var cipher: ValueCipher { ValueCipher(keyring) }

    /// - Throws: `StoreFailure` if the cluster refuses the command.
    @discardableResult
    func submit(_ command: Command, in account: AccountID, at time: Timestamp = WallClock.now, permit: Permit?) throws
        -> Outcome
    {
        // The node replaces the level with the real one. It may run the previous release, which cannot decode a level
        // newer than its own.
        let mutation = Mutation(
            account: account, at: time, keyTerm: keyring.currentTerm, level: .oldestServed, permit: permit,
            command: command)
        let answer = try client.send(
            ProposeRestoreRequest(encodedMutation: Data(mutation.encode()), undoSince: undoSince?.rfc3339))
        let outcome = try Outcome(decoding: answer.bytes, schema: schema)
        if case .failed(let failure) = outcome { throw failure }
        return outcome
    }

    /// - Returns: The number of versions that the cluster left out, because their KMS key is deleted.
    @discardableResult
    func submit(_ plan: ParameterRestoration.Plan, in account: AccountID, permit: Permit? = .restoration) throws -> Int
    {
        let now = WallClock.now
        return try plan.commands(keyring, now).reduce(0) { count, command in
            try count + submit(command, in: account, at: now, permit: permit).lostParameterVersionCount
        }
    }
}

/// A sequence of writes to one secret. Each is refused with `accessChanged` if anyone else has changed the secret.
final class ConditionalSecretWriter {
    let secret: SecretReference
    let writer: RestoreWriter
    /// The time of the secret's last change; nil until it is created.
    var changedAt: Timestamp?
    private let account: AccountID

    init(to secret: SecretReference, in account: AccountID, changedAt: Timestamp? = nil, _ writer: RestoreWriter) {
        self.secret = secret
        self.account = account
        self.changedAt = changedAt
        self.writer = writer
    }

    /// - Parameter command: Must change the secret, since the next condition is computed as `SecretRecord.touch` does.
    func submit(_ command: Command, at time: Timestamp = WallClock.now) throws {
        try writer.submit(command, in: account, at: time, permit: permit)
        changedAt = max(time, changedAt?.adding(milliseconds: 1) ?? time)
    }

    /// Submits an empty update, which only tests the condition.
    ///
    /// - Throws: `accessChanged` if anyone else has changed the secret.
    func requireUnchanged() throws {
        try writer.submit(.updateSecret(UpdateSecret(secret: secret)), in: account, permit: permit)
    }

    func submitUnconditionally(_ command: Command) throws {
        try writer.submit(command, in: account, permit: .restoration)
    }

    private var permit: Permit { changedAt.map { .restoration(of: secret, changedAt: $0) } ?? .restoration }
}
