package import AuditRecords
internal import ByteCodec
package import Raft
internal import Synchronization

/// The source of a mutation: a node that keeps an audit trail, and possibly an API call. A class, so that it adds only
/// one reference to each mutation.
package final class MutationOrigin: Equatable, Sendable {
    /// A longer audit record is logged without its parameters, since the command may be large too.
    private static let callByteCountMax = 8 << 10

    let node: NodeID
    /// The length of that node's trail at proposal time.
    let trailLength: UInt64
    package let callRecord: AuditRecord?
    /// Set on a proposer's placeholder once the log has put its record into the entry. Not encoded.
    private let isLogged = Atomic(false)

    package init(node: NodeID, trailLength: UInt64, callRecord: AuditRecord?) {
        self.node = node
        self.trailLength = trailLength
        self.callRecord = callRecord
    }

    /// The node and the record count are placeholders; the log that accepts the proposal fills them in.
    package convenience init(_ callRecord: AuditRecordBuilder) {
        var record = callRecord.record
        if record.fields.bytes.count > Self.callByteCountMax { record.fields = record.fields.without(.parameters) }
        self.init(node: NodeID(0), trailLength: 0, callRecord: record)
    }

    /// The call's record, if the log entry carries it.
    package var loggedRecord: AuditRecord? { isLogged.load(ordering: .relaxed) ? callRecord : nil }
    package func markLogged() { isLogged.store(true, ordering: .relaxed) }

    package static func == (a: MutationOrigin, b: MutationOrigin) -> Bool {
        (a.node, a.trailLength, a.callRecord) == (b.node, b.trailLength, b.callRecord)
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(node.raw)
        bytes.write(trailLength)
        bytes.write(optional: callRecord) { $1.write(to: &$0) }
    }

    static func read(from reader: inout ByteReader) throws(DecodingFailure) -> MutationOrigin {
        MutationOrigin(
            node: NodeID(try reader.number()), trailLength: try reader.number(),
            callRecord: try reader.optional { reader throws(DecodingFailure) in try AuditRecord(from: &reader) })
    }
}

/// The audit records that a node still has to write for a mutation. They enter the state together with the change, and
/// are cleared once they are in an anchored trail, so a crash leaves no change unaudited.
package struct PendingAuditRecords: Sendable {
    /// Encoded as `1 | node | index (8 bytes)` or `1 | node | request (16 bytes)`.
    package struct Key: Hashable, Sendable {
        enum Source: Hashable {
            /// The index of a mutation in the log.
            case entry(UInt64)
            /// From ``FeatureLevel/v0_8`` on, pending records without system events are keyed by the call's request ID,
            /// so a node that has written the call's record can clear them without reading the state. If a call has
            /// several mutations, the row is that of the last one, which has the most information.
            case call(AuditID)
        }

        /// The first key byte, which distinguishes pending records from anchors in their shared table.
        private static let typeByte: UInt8 = 1

        let node: NodeID
        let source: Source

        init(node: NodeID, index: UInt64) {
            self.node = node
            source = .entry(index)
        }
        package init(node: NodeID, requestID: AuditID) {
            self.node = node
            source = .call(requestID)
        }

        package var isCallKey: Bool { if case .call = source { true } else { false } }

        static func prefix(_ node: NodeID) -> ShortBytes {
            ShortBytes {
                $0.write(typeByte)
                $0.write(node.raw)
            }
        }

        var bytes: ShortBytes {
            ShortBytes {
                $0.write(Self.typeByte)
                write(to: &$0)
            }
        }

        /// Writes the key without its type byte.
        func write(to bytes: inout some ByteWriter) {
            bytes.write(node.raw)
            switch source {
            case .entry(let index): bytes.write(index)
            case .call(let requestID): requestID.write(to: &bytes)
            }
        }

        init(from reader: inout ByteReader, isCallKey: Bool) throws(DecodingFailure) {
            node = NodeID(try reader.number())
            source = isCallKey ? .call(try AuditID(from: &reader)) : .entry(try reader.number())
        }

        init(decoding bytes: RawSpan) throws(DecodingFailure) {
            let isCallKey = bytes.byteCount > 17
            self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
                try reader.expect(Self.typeByte)
                return try Key(from: &reader, isCallKey: isCallKey)
            }
        }
    }

    private static let format: UInt8 = 1

    package let key: Key
    /// Trail length at proposal time; these records can only follow it.
    package let trailLength: UInt64
    /// The call's record, without an outcome. The node normally writes its own record when it responds; this copy is
    /// the fallback.
    package let callRecord: AuditRecord?
    package let systemEvents: [AuditRecord]

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(trailLength)
        bytes.write(optional: callRecord) { $1.write(to: &$0) }
        bytes.write(list: systemEvents) { $1.write(to: &$0) }
    }

    static func read(_ key: Key, from reader: inout ByteReader) throws(DecodingFailure) -> PendingAuditRecords {
        try reader.expect(format)
        return PendingAuditRecords(
            key: key, trailLength: try reader.number(),
            callRecord: try reader.optional { reader throws(DecodingFailure) in try AuditRecord(from: &reader) },
            systemEvents: try reader.list { reader throws(DecodingFailure) in try AuditRecord(from: &reader) })
    }
}

extension PendingAuditRecords {
    init(_ key: Key, _ origin: MutationOrigin, for outcome: Outcome, of command: Command, systemEvents: [AuditRecord]) {
        let call = origin.callRecord.map { original in
            var fields = AuditFields(capacity: original.fields.bytes.count + 320)
            fields.add(original.fields)
            fields.add(outcome, of: command)
            return AuditRecord(fields, at: original.time, requestID: original.requestID)
        }
        self.init(key: key, trailLength: origin.trailLength, callRecord: call, systemEvents: systemEvents)
    }
}
