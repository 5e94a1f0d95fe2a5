import ByteCodec
import Raft

/// The encoding: `format | phase | phase's start index | newest term | oldest term | log compaction index | sweep |
/// undecryptable row | requested again | finished`.
extension Rekeying {
    private static let format: UInt8 = 1

    func encode(to writer: inout some ByteWriter) {
        writer.write(Self.format)
        writer.write(phase.rawValue)
        writer.write(phaseStartIndex)
        writer.write(newestTerm)
        writer.write(oldestTerm)
        writer.write(logCompactionIndex)
        writer.write(optional: sweepCursor) {
            $0.write($1.table.rawValue)
            $0.write(field: $1.key)
            $0.write($1.rowCount)
        }
        writer.write(optional: undecryptableRow) { $0.write($1) }
        writer.write(isRequestedAgain)
        writer.write(optional: finishedAt) { $0.write($1) }
    }

    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            var state = Rekeying()
            state.phase = try reader.enumCase()
            state.phaseStartIndex = try reader.number()
            state.newestTerm = try reader.number()
            state.oldestTerm = try reader.number()
            state.logCompactionIndex = try reader.number()
            if try reader.flag() {
                state.sweepCursor = SweepCursor(
                    table: SweptTable(rawValue: try reader.number()), key: try reader.field(),
                    rowCount: try reader.number())
            }
            if try reader.flag() { state.undecryptableRow = try reader.text() }
            state.isRequestedAgain = try reader.flag()
            if try reader.flag() { state.finishedAt = try reader.timestamp() }
            return state
        }
    }
}

/// The stored tags of ``RekeyCommand``. Numbers are never reused.
private enum RekeyTag: UInt8 {
    case requestRotation = 1
    case reserveKeyTerm = 2
    case sweep = 3
    case advancePhase = 4
    case requestWithSessionKey = 5
}

extension ByteWriter {
    mutating func write(_ command: RekeyCommand) {
        switch command {
        case .requestRotation: write(RekeyTag.requestRotation.rawValue)
        case .requestWithSessionKey(let endsSessions):
            write(RekeyTag.requestWithSessionKey.rawValue)
            write(endsSessions)
        case .reserveKeyTerm(let term):
            write(RekeyTag.reserveKeyTerm.rawValue)
            write(term)
        case .sweep(let table):
            write(RekeyTag.sweep.rawValue)
            write(table.rawValue)
        case .advancePhase(let since, let nextNode):
            write(RekeyTag.advancePhase.rawValue)
            write(since)
            write(nextNode.raw)
        }
    }
}

extension ByteReader {
    mutating func rekeyCommand() throws(DecodingFailure) -> RekeyCommand {
        switch try enumCase() as RekeyTag {
        case .requestRotation: .requestRotation
        case .requestWithSessionKey: .requestWithSessionKey(endsSessions: try flag())
        case .reserveKeyTerm: .reserveKeyTerm(term: try number())
        case .sweep: .sweep(SweptTable(rawValue: try number()))
        case .advancePhase: .advancePhase(from: try number(), nextNode: NodeID(try number()))
        }
    }
}
