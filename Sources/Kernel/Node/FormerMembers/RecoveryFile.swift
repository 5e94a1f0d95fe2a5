package import ByteCodec
internal import Crypto
internal import Keyring
package import Raft
package import State

/// What one node knows of a `cluster recover`, and its log may not: the log needs a majority.
///
///     magic | node (8) | recoveries | optional dismissal | cloned recoveries | SHA-256 of all that
package struct RecoveryFile: Equatable, Sendable {
    /// The notice that this node has received, and what has become of it.
    struct Dismissal: Equatable {
        var notice: RecoveryNote.Notice
        /// The peer that gave the notice.
        var informant: NodeID
        /// Whether this node has caught up with a majority since, which had not removed the informant.
        var hasMajority = false
        /// Whether the operator has resumed the cluster since.
        var isOverruled = false
        /// Kept here, since the log that shows it may be compacted.
        var firstOwnChangeAt: Timestamp?
    }

    private static let magic = Array("conclave-recovery-1\n".utf8)

    private var node: NodeID
    /// The recoveries that this node has survived.
    var recoveries: [MajorityRecovery] = []
    var dismissal: Dismissal?
    /// The times of the recoveries that were run on a clone, since their survivor still answered as a member.
    var clonedRecoveries: [Timestamp] = []

    /// Returns the survivor of the recovery for which this node refuses clients; nil if there is none, or its cluster
    /// was resumed since.
    package func dismissingSurvivor(in store: StateStore) throws -> NodeID? {
        guard let dismissal, !dismissal.isOverruled else { return nil }
        let hasSteppedDown = try store.formerMembers().steppedDownFor.contains(dismissal.notice.recovery.time)
        let isInForce = try hasSteppedDown ? store.timeline().role == .superseded : dismissal.notice.claimsPlace
        return isInForce ? dismissal.notice.recovery.survivor : nil
    }

    /// Reads the file, or returns an empty one if there is none for this node.
    ///
    /// - Throws: ``NodeProblem`` if the file is damaged.
    package static func read(for settings: NodeSettings) throws -> RecoveryFile {
        let empty = RecoveryFile(node: settings.id)
        guard let path = settings.recoveryFile, PrivateFile.exists(path) else { return empty }
        let bytes = try PrivateFile.read(path).withUnsafeBytes { [UInt8]($0) }
        guard let file = try? RecoveryFile(decoding: bytes.span.bytes) else {
            throw NodeProblem(
                description:
                    "'\(path)' is damaged, so this node cannot tell whether 'conclave cluster recover' gave it "
                    + "up; if a recovered cluster has replaced it, keep clients away; then delete that file")
        }
        return file.node == settings.id ? file : empty
    }

    func write(for settings: NodeSettings) throws {
        let bytes = encoded
        if let path = settings.recoveryFile { try PrivateFile.write(bytes.span.bytes, to: path) }
    }

    private var content: [UInt8] {
        var bytes = Self.magic
        bytes.write(node.raw)
        bytes.write(list: recoveries)
        bytes.write(dismissal)
        bytes.write(list: clonedRecoveries)
        return bytes
    }

    private var checksum: Digest {
        let bytes = content
        return SHA256.hash(bytes.span.bytes)
    }
}

extension RecoveryFile: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.magic)
        self.init(
            node: NodeID(try reader.number()), recoveries: try reader.list(max: FormerMembersRow.countMax),
            dismissal: try reader.read(), clonedRecoveries: try reader.list(max: FormerMembersRow.countMax))
        guard try reader.read(Digest.self) == checksum else { throw .unknownValue }
    }

    package func write(to bytes: inout [UInt8]) { bytes += content + checksum.encoded }
}

extension RecoveryFile.Dismissal: ByteCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            notice: try reader.read(), informant: NodeID(try reader.number()), hasMajority: try reader.flag(),
            isOverruled: try reader.flag(),
            firstOwnChangeAt: try reader.read())
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(notice)
        bytes.write(informant.raw)
        bytes.write(hasMajority)
        bytes.write(isOverruled)
        bytes.write(firstOwnChangeAt)
    }
}
