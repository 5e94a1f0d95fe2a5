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

extension AuditSwitch {
    private static let format: UInt8 = 1
    /// The row's key in the table `cluster`.
    fileprivate static let key = ShortBytes { $0.write(raw: "audit".utf8.span.bytes) }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(isOn)
        bytes.write(changedAt)
        bytes.write(changedAtIndex)
        bytes.write(optional: changedBy) { $0.write($1) }
    }

    init(reading reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(
            isOn: try reader.flag(), changedAt: try reader.timestamp(), changedAtIndex: try reader.number(),
            changedBy: try reader.author())
    }
}

extension StateStore {
    /// Returns nil if the switch was never set.
    package func auditSwitch() throws -> AuditSwitch? { try environment.read { txn in try auditSwitch(in: txn) } }

    fileprivate func auditSwitch(in txn: borrowing some Transaction & ~Copyable) throws -> AuditSwitch? {
        guard let row = try open(tables.cluster, key: AuditSwitch.key.span.bytes, in: txn) else { return nil }
        return try decode(tables.cluster) {
            try ByteReader.decode(row.span.bytes) { reader throws(DecodingFailure) in try AuditSwitch(reading: &reader)
            }
        }
    }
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
        bytes.write(optional: author) { $0.write($1) }
    }

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(isOn: try reader.flag(), by: try reader.author())
    }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        guard try transition.store.auditSwitch(in: txn)?.isOn != isOn else { return .done }
        let row = AuditSwitch(
            isOn: isOn, changedAt: transition.mutation.at, changedAtIndex: transition.index, changedBy: author)
        try transition.seal(transition.tables.cluster, key: AuditSwitch.key.span.bytes, in: &txn) { row.write(to: &$0) }
        return .done
    }

    package var level: FeatureLevel { .v0_9 }
    package func effects(in schema: Schema) -> CommandEffects { .none }
    package var lowDiskExemption: Revocation? { nil }
    package var requiresConfirmedTime: Bool { true }
    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }
    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }
    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}

extension ByteReader {
    fileprivate mutating func author() throws(DecodingFailure) -> String? {
        try optional { reader throws(DecodingFailure) in try reader.text(max: SetAuditSwitch.authorByteCountMax) }
    }
}
