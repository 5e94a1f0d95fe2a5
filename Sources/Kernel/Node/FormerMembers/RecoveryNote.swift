internal import ByteCodec
internal import RecoveryRules
internal import State

/// What a node adds to its hello or refusal, so that the two sides of a `cluster recover` learn of each other:
///
///     timelines | condition (1; 0 for none) | optional notice: recovery, two flags | is call (1)
///
/// Later releases may append fields.
struct RecoveryNote: Equatable {
    /// Tells a node that a recovery gave it up.
    struct Notice: Equatable {
        var recovery: MajorityRecovery
        /// False if the recovered cluster is superseded, or a region has refused it.
        var claimsPlace: Bool
        /// Whether the sender may be a clone, so that the notice binds no majority.
        var isProvisional = false
    }

    static let timelinesMax = 8

    /// The sender's nearest ancestors, and last its own timeline. Empty until a node that joins has caught up.
    var timelines: [TimelineID] = []
    /// Nil unless the sender was given up or called, and has something to rescue.
    var condition: FormerMemberCondition?
    var notice: Notice?
    /// Whether the sender is a recovered cluster that wants no link, only the receiver's note.
    var isCall = false
}

extension RecoveryNote: ByteCodable {
    /// - Returns: Nil for a peer that sends no note, or none that this release can read.
    init?(received bytes: [UInt8]) {
        guard let note = try? RecoveryNote(decoding: bytes.span.bytes) else { return nil }
        self = note
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        timelines = try reader.list(max: Self.timelinesMax)
        let number = try reader.number(UInt8.self)
        condition = number == 0 ? nil : FormerMemberCondition(rawValue: number) ?? .unknown
        notice = try reader.read()
        isCall = try reader.flag()
        reader.skipRest()
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(list: timelines)
        bytes.write(condition?.rawValue ?? 0)
        bytes.write(notice)
        bytes.write(isCall)
    }
}

extension RecoveryNote.Notice: ByteCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(recovery: try reader.read(), claimsPlace: try reader.flag(), isProvisional: try reader.flag())
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(recovery)
        bytes.write(claimsPlace)
        bytes.write(isProvisional)
    }
}
