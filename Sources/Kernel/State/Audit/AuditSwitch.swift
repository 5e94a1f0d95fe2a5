package import AuditRecords
package import ByteCodec
package import Crypto
package import LMDB

/// Whether nodes without a setting of their own keep an audit trail. A cluster created before ``FeatureLevel/v0_9`` has
/// no such row, which means "off".
package struct AuditSwitch: Equatable, Sendable {
    package let isOn: Bool
    package let changedAt: Timestamp
    /// The log index of the command that last changed the switch.
    package let changedAtIndex: UInt64
    /// The operator who last changed the switch; nil if it was set when the cluster was created.
    package let changedBy: String?
}

/// Sets the ``AuditSwitch``. If the switch already has that value, it keeps its time and author.
package struct SetAuditSwitch: Equatable, Sendable {
    fileprivate static let authorByteCountMax = 128

    let isOn: Bool
    /// The operator, to be named in the audit records of all nodes; nil when the cluster is created.
    let author: String?

    package init(isOn: Bool, by author: String?) {
        self.isOn = isOn
        self.author = author
    }
}

extension AuditSwitch: SingleRow {
    package static let table = TableDescription.cluster
    package static let prefix = Array("audit".utf8)
    private static let format: UInt8 = 1

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(isOn)
        bytes.write(changedAt)
        bytes.write(changedAtIndex)
        bytes.write(optional: changedBy)
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(
            isOn: try reader.flag(), changedAt: try reader.timestamp(), changedAtIndex: try reader.number(),
            changedBy: try reader.optionalText(max: SetAuditSwitch.authorByteCountMax))
    }
}

extension StateStore {
    /// Returns nil if the switch was never set.
    package func auditSwitch() throws -> AuditSwitch? { try get(AuditSwitch.key) }
}

extension Command {
    /// The mutation's account is ignored.
    package static func setAuditSwitch(_ command: SetAuditSwitch) -> Command { Command(command) }
}

extension SetAuditSwitch: StateCommand {
    package static let tags = [30]

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(isOn)
        bytes.write(optional: author)
    }

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(isOn: try reader.flag(), by: try reader.optionalText(max: Self.authorByteCountMax))
    }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        guard try transition.store.get(AuditSwitch.key, in: txn)?.isOn != isOn else { return .done }
        let row = AuditSwitch(
            isOn: isOn, changedAt: transition.mutation.at, changedAtIndex: transition.index, changedBy: author)
        try transition.put(row, in: &txn)
        return .done
    }

    package func effects(in schema: Schema) -> CommandEffects { .none }
    package var lowDiskExemption: Revocation? { nil }
    package var requiresConfirmedTime: Bool { true }
    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }
    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }
    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}
