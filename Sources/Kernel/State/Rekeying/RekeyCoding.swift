package import ByteCodec
import Raft

/// The encoding: `format | phase | phase's start index | newest term | oldest term | log compaction index | sweep |
/// undecryptable row | requested again | finished`.
extension Rekeying: SingleRow {
    package static let table = TableDescription.cluster
    package static let prefix = Array("rekeying".utf8)
    private static let format: UInt8 = 1

    package func write(to writer: inout [UInt8]) {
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
        writer.write(optional: undecryptableRow)
        writer.write(isRequestedAgain)
        writer.write(finishedAt)
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init()
        phase = try reader.enumCase()
        phaseStartIndex = try reader.number()
        newestTerm = try reader.number()
        oldestTerm = try reader.number()
        logCompactionIndex = try reader.number()
        if try reader.flag() {
            sweepCursor = SweepCursor(
                table: SweptTable(rawValue: try reader.number()), key: try reader.field(),
                rowCount: try reader.number())
        }
        if try reader.flag() { undecryptableRow = try reader.text() }
        isRequestedAgain = try reader.flag()
        finishedAt = try reader.read()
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
