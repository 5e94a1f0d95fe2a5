package import AuditRecords
package import ByteCodec
package import Crypto
package import LMDB
package import Raft

/// The replicated state's record of a node's audit trail. The node cannot retract it.
package struct AuditAnchor: Equatable, Codable, Sendable {
    /// Maximum number of losses kept. Beyond it, the earliest ones and the latest one remain.
    static let lossesMax = 64

    package var head = ChainHead.empty
    /// Ranges of records that were anchored, but were missing when the node started.
    package var losses: [ClosedRange<UInt64>] = []

    package init() {}
}

/// The command by which a node reports the head of its audit trail, and which ``PendingAuditRecords`` the trail now
/// contains.
package struct AnchorTrail: Equatable, Sendable {
    package static let clearedMax = 8_192

    let node: NodeID
    /// The anchor that the node compared its files with. The command is refused if the anchor has changed since.
    let previous: ChainHead
    let head: ChainHead
    let loss: ClosedRange<UInt64>?
    /// The keys of the pending records to clear. Keys that identify a call come last.
    let cleared: [PendingAuditRecords.Key]

    package init(
        of node: NodeID, from previous: ChainHead, to head: ChainHead, loss: ClosedRange<UInt64>?,
        cleared: [PendingAuditRecords.Key]
    ) {
        self.node = node
        self.previous = previous
        self.head = head
        self.loss = loss
        self.cleared = cleared.filter { !$0.isCallKey } + cleared.filter(\.isCallKey)
    }

    /// If true, the command needs ``FeatureLevel/v0_8``, and is encoded with its own tag and a second list.
    var hasCallKeys: Bool { cleared.last?.isCallKey ?? false }
}

extension AuditAnchor {
    private static let format: UInt8 = 1

    static func key(_ node: NodeID) -> ShortBytes {
        ShortBytes {
            $0.write(UInt8(0))
            $0.write(node.raw)
        }
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        head.write(to: &bytes)
        bytes.write(list: losses) { $0.write(range: $1) }
    }

    init(reading reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        head = try ChainHead(from: &reader)
        losses = try reader.list(max: Self.lossesMax) { reader throws(DecodingFailure) in try reader.range() }
    }
}

extension Command {
    /// The mutation's account is ignored.
    package static func anchorTrail(_ command: AnchorTrail) -> Command { Command(command) }
}

extension AnchorTrail: StateCommand {
    private static let tag = 23
    private static let tagWithCalls = 29
    package static let tags = [tag, tagWithCalls]

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(hasCallKeys ? Self.tagWithCalls : Self.tag))
        bytes.write(node.raw)
        previous.write(to: &bytes)
        head.write(to: &bytes)
        bytes.write(optional: loss) { $0.write(range: $1) }
        bytes.write(list: cleared.filter { !$0.isCallKey }) { $1.write(to: &$0) }
        if hasCallKeys { bytes.write(list: cleared.filter(\.isCallKey)) { $1.write(to: &$0) } }
    }

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        let isTagWithCalls = tag == Self.tagWithCalls
        node = NodeID(try reader.number())
        previous = try ChainHead(from: &reader)
        head = try ChainHead(from: &reader)
        loss = try reader.optional { reader throws(DecodingFailure) in try reader.range() }
        let entryKeys = try reader.pendingRecordKeys(ofCalls: false)
        cleared = isTagWithCalls ? entryKeys + (try reader.pendingRecordKeys(ofCalls: true)) : entryKeys
        guard self.hasCallKeys == isTagWithCalls else { throw .unknownValue }
    }

    package var level: FeatureLevel { hasCallKeys ? .v0_8 : .v0_5 }
    package func effects(in schema: Schema) -> CommandEffects { .none }
    package var revocation: Revocation? { nil }
    package var requiresConfirmedTime: Bool { true }
    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }
    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }
    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
    }
    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}

extension ByteWriter {
    fileprivate mutating func write(range: ClosedRange<UInt64>) {
        write(range.lowerBound)
        write(range.upperBound)
    }
}

extension ByteReader {
    fileprivate mutating func range() throws(DecodingFailure) -> ClosedRange<UInt64> {
        let first = try number(UInt64.self)
        let last = try number(UInt64.self)
        guard first <= last else { throw .unknownValue }
        return first...last
    }

    fileprivate mutating func pendingRecordKeys(ofCalls: Bool) throws(DecodingFailure) -> [PendingAuditRecords.Key] {
        try list(max: AnchorTrail.clearedMax) { reader throws(DecodingFailure) in
            try PendingAuditRecords.Key(from: &reader, isCallKey: ofCalls)
        }
    }
}
