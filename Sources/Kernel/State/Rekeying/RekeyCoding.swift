import ByteCodec
import Raft

/// The encoding: `format | phase | since | newest term | oldest term | log cut | sweep | obstacle | requested again |
/// finished`.
extension Rekeying {
    private static let format: UInt8 = 1

    func encode(to writer: inout some ByteWriter) {
        writer.write(Self.format)
        writer.write(phase.rawValue)
        writer.write(since)
        writer.write(newestTerm)
        writer.write(oldestTerm)
        writer.write(logCompactionIndex)
        writer.write(optional: sweep) {
            $0.write($1.table.rawValue)
            $0.write(field: $1.key)
            $0.write($1.rowCount)
        }
        writer.write(optional: obstacle) { $0.write($1) }
        writer.write(isRequestedAgain)
        writer.write(optional: finishedAt) { $0.write($1) }
    }

    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            var state = Rekeying()
            state.phase = try reader.enumCase()
            state.since = try reader.number()
            state.newestTerm = try reader.number()
            state.oldestTerm = try reader.number()
            state.logCompactionIndex = try reader.number()
            if try reader.flag() {
                state.sweep = SweepCursor(
                    table: SweptTable(rawValue: try reader.number()), key: try reader.field(),
                    rowCount: try reader.number())
            }
            if try reader.flag() { state.obstacle = try reader.text() }
            state.isRequestedAgain = try reader.flag()
            if try reader.flag() { state.finishedAt = try reader.timestamp() }
            return state
        }
    }
}

/// Numbers are never reused.
private enum RekeyTag: UInt8 {
    case request = 1
    case reserve = 2
    case sweep = 3
    case advance = 4
    case requestWithSessionKey = 5
}

extension ByteWriter {
    mutating func write(_ command: RekeyCommand) {
        switch command {
        case .request: write(RekeyTag.request.rawValue)
        case .requestWithSessionKey(let endsSessions):
            write(RekeyTag.requestWithSessionKey.rawValue)
            write(endsSessions)
        case .reserve(let term):
            write(RekeyTag.reserve.rawValue)
            write(term)
        case .sweep(let table):
            write(RekeyTag.sweep.rawValue)
            write(table.rawValue)
        case .advance(let since, let nextNode):
            write(RekeyTag.advance.rawValue)
            write(since)
            write(nextNode.raw)
        }
    }
}

extension ByteReader {
    mutating func rekeyCommand() throws(DecodingFailure) -> RekeyCommand {
        switch try enumCase() as RekeyTag {
        case .request: .request
        case .requestWithSessionKey: .requestWithSessionKey(endsSessions: try flag())
        case .reserve: .reserve(term: try number())
        case .sweep: .sweep(SweptTable(rawValue: try number()))
        case .advance: .advance(from: try number(), nextNode: NodeID(try number()))
        }
    }
}
