package import ByteCodec
package import Raft

/// One run of `cluster recover`: which node survived, and how far its log reached.
package struct MajorityRecovery: Equatable, Sendable {
    /// Identifies the recovery. The nodes that it gave up have this time of removal in the registry.
    package var time: Timestamp
    package var survivor: NodeID
    /// The timeline that the survivor has left, and on which the other nodes are.
    package var timeline: TimelineID
    package var lastEntry: EntryID
    /// The last entry that the survivor knew to be committed.
    package var commit: LogIndex

    package init(time: Timestamp, survivor: NodeID, timeline: TimelineID, lastEntry: EntryID, commit: LogIndex) {
        self.time = time
        self.survivor = survivor
        self.timeline = timeline
        self.lastEntry = lastEntry
        self.commit = commit
    }

    package func gaveUp(_ node: NodeRecord) -> Bool { node.state == .removed(at: time) }
}

/// `time | survivor | timeline | last term | last index | commit`, 8 bytes each.
extension MajorityRecovery: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            time: try reader.read(), survivor: NodeID(try reader.number()), timeline: try reader.read(),
            lastEntry: EntryID(term: Term(try reader.number()), index: LogIndex(try reader.number())),
            commit: LogIndex(try reader.number()))
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(time)
        bytes.write(survivor.raw)
        bytes.write(timeline)
        bytes.write(lastEntry.term.raw)
        bytes.write(lastEntry.index.raw)
        bytes.write(commit.raw)
    }
}
