package import AuditRecords
package import Crypto
package import LMDB

/// A family of commands. Only ``level`` has a default, so the compiler makes every family implement all other
/// requirements. Implement them with a `switch` without `default`, so that every new case must be handled too.
///
/// The proposer has validated the form of every member. ``apply(in:_:)`` either decides from the state itself, or
/// checks that the state is still the one that the proposer's decision was based on, as ``ChangeIdentities`` does.
package protocol StateCommand: TaggedValue {
    /// The lowest feature level at which the command may be proposed; a program that knows only lower levels would stop
    /// at it. A new command must declare the newest level.
    var level: FeatureLevel { get }

    /// Describes how the command affects readers and cached permissions.
    func effects(in schema: Schema) -> CommandEffects

    /// The reason why the command is allowed while a disk is low on space; nil if it must wait until the disks have
    /// space.
    var lowDiskExemption: Revocation? { get }

    /// Whether the mutation's timestamp is taken as the current time. If so, the log accepts the command only when a
    /// majority has confirmed that time.
    var requiresConfirmedTime: Bool { get }

    /// Returns all keys in the command that are wrapped under the cluster's keys. An omitted key could stay wrapped
    /// under keys that a rotation destroys.
    func wrappedKeys(of account: AccountID) -> [WrappedKey]

    /// Returns the fingerprint of the resource that the command changes, which ``Permit/resourceFingerprint`` must
    /// match. Nil if there is no such resource.
    func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) throws -> Digest?

    /// Changes the state, deterministically, by the rules of the mutation's level.
    ///
    /// - Throws: ``StoreFailure``, before the first change. Any other error aborts the transaction.
    func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome

    /// Audits the system events that result from the command and its outcome. Part of `apply`; called only if the
    /// command was not refused.
    func recordSystemEvents(of outcome: Outcome, in transition: inout Transition)

    /// Adds the command's result to the audit record of its call. `apply` stores these fields in the state too, so
    /// changing them requires a new ``FeatureLevel``.
    func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields)
}

extension StateCommand {
    package var level: FeatureLevel { .oldestServed }
}

/// The operation of a mutation: a ``StateCommand`` of any family. Each family adds static factory functions.
package struct Command: Equatable, Sendable {
    package let value: any StateCommand

    package init(_ value: any StateCommand) { self.value = value }

    package var level: FeatureLevel { value.level }
    package var lowDiskExemption: Revocation? { value.lowDiskExemption }

    package static func == (a: Command, b: Command) -> Bool { a.value.isEqual(to: b.value) }
}

extension AuditFields {
    /// Adds the fields that describe a command's result.
    package mutating func add(_ outcome: Outcome, of command: Command) {
        command.value.addAuditFields(outcome, in: &self)
    }
}
