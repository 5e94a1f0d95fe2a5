package import AuditRecords
package import ByteCodec
package import Crypto
package import LMDB
package import Raft

/// The head of a node's audit trail, stored in the replicated state, where the node cannot retract it.
package struct AuditAnchor: Equatable, Codable, Sendable {
    /// The maximum number of ranges in ``losses``. Beyond it, the earliest ones and the latest one remain.
    static let missingRangesMax = 64

    package var head = ChainHead.empty
    /// Ranges of audit records that an earlier anchor covered, but that were missing from the node's files when it
    /// started. The name is part of the JSON form.
    package var losses: [ClosedRange<UInt64>] = []

    package init() {}
}

/// The command by which a node reports the head of its audit trail, and which ``PendingAuditRecords`` the trail now
/// contains.
package struct AnchorTrailCommand: Equatable, Sendable {
    package static let clearedKeysMax = 8_192

    let node: NodeID
    /// The anchor that the node compared its files with. The command is refused if the anchor has changed since.
    let previousHead: ChainHead
    let head: ChainHead
    /// Audit records that the previous anchor covered, but that are missing from the node's files.
    let missingRange: ClosedRange<UInt64>?
    /// The keys of the pending records to clear. Keys that identify a call come last.
    let clearedKeys: [PendingAuditRecords.Key]

    package init(
        of node: NodeID, from previousHead: ChainHead, to head: ChainHead, missingRange: ClosedRange<UInt64>?,
        clearedKeys: [PendingAuditRecords.Key]
    ) {
        self.node = node
        self.previousHead = previousHead
        self.head = head
        self.missingRange = missingRange
        self.clearedKeys = clearedKeys.filter { !$0.isCallKey } + clearedKeys.filter(\.isCallKey)
    }

    /// If true, the command is encoded with its own tag and a second list.
    var hasCallKeys: Bool { clearedKeys.last?.isCallKey ?? false }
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
        losses = try reader.list(max: Self.missingRangesMax) { reader throws(DecodingFailure) in try reader.range() }
    }
}

extension Command {
    /// The mutation's account is ignored.
    package static func anchorTrail(_ command: AnchorTrailCommand) -> Command { Command(command) }
}

extension AnchorTrailCommand: StateCommand {
    private static let tag = 23
    private static let tagWithCallKeys = 29
    package static let tags = [tag, tagWithCallKeys]

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(hasCallKeys ? Self.tagWithCallKeys : Self.tag))
        bytes.write(node.raw)
        previousHead.write(to: &bytes)
        head.write(to: &bytes)
        bytes.write(optional: missingRange) { $0.write(range: $1) }
        bytes.write(list: clearedKeys.filter { !$0.isCallKey }) { $1.write(to: &$0) }
        if hasCallKeys { bytes.write(list: clearedKeys.filter(\.isCallKey)) { $1.write(to: &$0) } }
    }

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        let isTagWithCallKeys = tag == Self.tagWithCallKeys
        node = NodeID(try reader.number())
        previousHead = try ChainHead(from: &reader)
        head = try ChainHead(from: &reader)
        missingRange = try reader.optional { reader throws(DecodingFailure) in try reader.range() }
        let entryKeys = try reader.pendingRecordKeys(ofCalls: false)
        clearedKeys = isTagWithCallKeys ? entryKeys + (try reader.pendingRecordKeys(ofCalls: true)) : entryKeys
        guard self.hasCallKeys == isTagWithCallKeys else { throw .unknownValue }
    }

    /// Whether the command only advances the anchor, which the log keeps durable until the next commit.
    package var onlyAdvancesHead: Bool { clearedKeys.isEmpty && missingRange == nil }
    package func effects(in schema: Schema) -> CommandEffects {
        // Every write is followed by an anchor that clears its pending record. Only a loss must be seen soon.
        let commit: CommandEffects.CommitMode =
            onlyAdvancesHead ? .deferred : missingRange == nil ? .onDemand : .batched
        return CommandEffects(resource: nil, otherResources: [], permissions: .unchanged, commit: commit)
    }
    package var lowDiskExemption: Revocation? { nil }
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
        try list(max: AnchorTrailCommand.clearedKeysMax) { reader throws(DecodingFailure) in
            try PendingAuditRecords.Key(from: &reader, isCallKey: ofCalls)
        }
    }
}
