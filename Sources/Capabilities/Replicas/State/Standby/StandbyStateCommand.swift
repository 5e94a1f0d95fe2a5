package import AuditRecords
package import Crypto
package import LMDB
package import State

/// A family of commands for standby regions. Operators and nodes propose them, never a call of the API, so they have no
/// permit to check and no call's audit record to extend.
///
/// Each family still states its effects, its wrapped keys and its low-disk exemption.
package protocol StandbyStateCommand: StateCommand {}

extension StandbyStateCommand {
    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }

    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}

    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}
