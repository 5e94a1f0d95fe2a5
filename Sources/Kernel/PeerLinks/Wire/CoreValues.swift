import ByteCodec
import NIOCore
import Raft

/// Encodes the Raft core's basic value types into frames.
extension ByteBuffer {
    mutating func write(_ node: NodeID) { write(node.raw) }
    mutating func write(_ term: Term) { write(term.raw) }
    mutating func write(_ index: LogIndex) { write(index.raw) }
    mutating func write(_ instant: Instant) { write(instant.nanoseconds) }
    mutating func write(_ incarnation: Incarnation) { write(incarnation.raw) }
    mutating func write(_ ticket: Ticket) { write(ticket.raw) }

    mutating func write(_ id: EntryID) {
        write(id.term)
        write(id.index)
    }

    mutating func write(_ id: ReadRequestID) {
        write(id.incarnation)
        write(id.number)
    }

    mutating func write(_ image: SnapshotImage) {
        write(image.last)
        write(image.fingerprint)
    }

    mutating func write(_ membership: Membership) {
        for nodes in membership.sets { write(list: nodes, length: .uint32) { $0.write($1) } }
        write(membership.generation)
        write(membership.featureLevel)
    }

    mutating func write(_ command: Command) {
        write(optional: command.onlyIfTerm) { $0.write($1) }
        write(command.featureLevel)
        write(field: command.payload, length: .uint32)
    }

    mutating func write(_ entry: Entry) {
        write(entry.id)
        switch entry.body {
        case .noop: write(EntryTag.noop)
        case .command(let command):
            write(EntryTag.command)
            write(command)
        case .membership(let membership):
            write(EntryTag.membership)
            write(membership)
        }
    }

    mutating func write(_ refusal: Refusal) {
        switch refusal {
        case .notLeader(let hint):
            write(RefusalTag.notLeader)
            write(optional: hint) { $0.write($1) }
        case .transferring: write(RefusalTag.transferring)
        case .overloaded: write(RefusalTag.overloaded)
        case .tooLarge: write(RefusalTag.tooLarge)
        case .diskStalled: write(RefusalTag.diskStalled)
        case .featureLevel: write(RefusalTag.featureLevel)
        case .wrongTerm: write(RefusalTag.wrongTerm)
        case .superseded: write(RefusalTag.superseded)
        case .expired: write(RefusalTag.expired)
        }
    }
}

extension ByteReader {
    /// Reads a number that may later be incremented. It is limited to `Int64.max` to leave room before an overflow.
    mutating func counter() throws(DecodingFailure) -> UInt64 {
        let value: UInt64 = try number()
        guard value <= UInt64(Int64.max) else { throw .limitExceeded }
        return value
    }

    mutating func node() throws(DecodingFailure) -> NodeID { NodeID(try number()) }
    mutating func term() throws(DecodingFailure) -> Term { Term(try counter()) }
    mutating func index() throws(DecodingFailure) -> LogIndex { LogIndex(try counter()) }
    mutating func instant() throws(DecodingFailure) -> Instant { Instant(nanoseconds: try counter()) }
    mutating func incarnation() throws(DecodingFailure) -> Incarnation { Incarnation(try number()) }
    mutating func ticket() throws(DecodingFailure) -> Ticket { Ticket(try number()) }
    mutating func entryID() throws(DecodingFailure) -> EntryID { EntryID(term: try term(), index: try index()) }
    mutating func readRequestID() throws(DecodingFailure) -> ReadRequestID {
        ReadRequestID(incarnation: try incarnation(), number: try counter())
    }
    mutating func snapshotImage() throws(DecodingFailure) -> SnapshotImage {
        SnapshotImage(last: try entryID(), fingerprint: try number())
    }

    mutating func membership() throws(DecodingFailure) -> Membership {
        let sets = [try nodes(), try nodes(), try nodes()]
        guard let membership = Membership(sets: sets, generation: try counter(), featureLevel: try number()) else {
            throw .unknownValue
        }
        return membership
    }

    private mutating func nodes() throws(DecodingFailure) -> [NodeID] {
        try list(length: .uint32, elementBytesMin: 8) { reader throws(DecodingFailure) in try reader.node() }
    }

    mutating func command() throws(DecodingFailure) -> Command {
        let onlyIfTerm = try optional { reader throws(DecodingFailure) in try reader.term() }
        let featureLevel: UInt16 = try number()
        return Command(try field(length: .uint32), onlyIfTerm: onlyIfTerm, featureLevel: featureLevel)
    }

    mutating func entry() throws(DecodingFailure) -> Entry {
        let id = try entryID()
        switch try number(UInt8.self) {
        case EntryTag.noop: return Entry(id: id, body: .noop)
        case EntryTag.command: return Entry(id: id, body: .command(try command()))
        case EntryTag.membership: return Entry(id: id, body: .membership(try membership()))
        default: throw .unknownValue
        }
    }

    mutating func refusal() throws(DecodingFailure) -> Refusal {
        switch try number(UInt8.self) {
        case RefusalTag.notLeader:
            return .notLeader(hint: try optional { reader throws(DecodingFailure) in try reader.node() })
        case RefusalTag.transferring: return .transferring
        case RefusalTag.overloaded: return .overloaded
        case RefusalTag.tooLarge: return .tooLarge
        case RefusalTag.diskStalled: return .diskStalled
        case RefusalTag.featureLevel: return .featureLevel
        case RefusalTag.wrongTerm: return .wrongTerm
        case RefusalTag.superseded: return .superseded
        case RefusalTag.expired: return .expired
        default: throw .unknownValue
        }
    }
}
