import AuditRecords
import ByteCodec
import Crypto
import LMDB

@testable import State

/// A command that needs the newest level, and so is refused before it is encoded.
struct NewestCommand: StateCommand {
    static let tags: [Int] = []

    init() {}
    init(tag: Int, from reader: inout ByteReader) {}
    func write(to bytes: inout [UInt8]) {}

    var level: FeatureLevel { .newest }
    func effects(in schema: Schema) -> CommandEffects { .none }
    var lowDiskExemption: Revocation? { nil }
    var requiresConfirmedTime: Bool { false }
    func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }
    func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }
    func apply(in transition: inout Transition, _ txn: inout WriteTransaction) -> Outcome { .done }
    func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}
