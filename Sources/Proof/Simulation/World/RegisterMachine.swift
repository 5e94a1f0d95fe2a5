package import Raft
import Requests

/// The simulated state machine: registers with values, the proposals that were executed not long ago, and a hash over all that was ever applied. A
/// value, so that a checkpoint is a copy.
///
/// What is executed, repeated, refused and forgotten is decided by the rule of the real one.
package struct RegisterMachine: Hashable, Sendable {
    struct Register: Hashable, Sendable {
        let key: UInt64
        var value: UInt64 = 0
        /// Of every put that was done, the newest last.
        var tokens: [UInt64] = []
    }

    struct Executed: Hashable, Sendable {
        let index: UInt64
        let id: ProposalID
        let reply: CommandReply
    }

    package private(set) var applied = EntryID.zero
    /// Folds every entry and its result (`spec/raft.md` C10): equal at equal indexes, on all nodes.
    package private(set) var hash: UInt64 = 1
    /// The newest membership among what was applied.
    package private(set) var membership: MembershipRecord
    /// Ascending by key.
    private(set) var registers: [Register] = []
    /// Ascending by index.
    private(set) var executed: [Executed] = []
    private let memory: DeduplicationWindow

    /// - Parameter memory: The same on all nodes.
    init(membership: Membership, memory: DeduplicationWindow) {
        self.membership = MembershipRecord(index: .zero, membership: membership)
        self.memory = memory
    }

    /// 0 for a register that was never written.
    package func value(of key: UInt64) -> UInt64 { registers.first { $0.key == key }?.value ?? 0 }

    /// Applies the next entry.
    ///
    /// - Parameter level: The feature level of the program.
    /// - Parameter skipsUnknown: A planted fault: what the program does not know is passed over.
    /// - Returns: Nil when the program does not know such an entry: nothing was done, and the node must stop.
    mutating func apply(_ entry: Entry, level: UInt16, skipsUnknown: Bool = false) -> ApplyResult? {
        precondition(entry.index == applied.index.next, "entries are applied in order")
        var result = ApplyResult.nothing
        switch entry.body {
        case .noop: break
        case .membership(let next): membership = MembershipRecord(index: entry.index, membership: next)
        case .command(let command):
            if let command = RegisterCommand(command.payload, level: level) {
                result = execute(command, at: entry.index.raw)
            } else if !skipsUnknown {
                return nil
            }
        }
        applied = entry.id
        fold(entry, result)
        return result
    }

    private mutating func fold(_ entry: Entry, _ result: ApplyResult) {
        var digest = StateDigest()
        digest.fold(hash)
        digest.fold(entry.id)
        if case .command(_, let reply, let isRepeated) = result {
            digest.fold(isRepeated ? 2 : 1)
            digest.fold(reply.word)
        }
        if case .command(let command) = entry.body { digest.fold(command.payload) }
        for word in [UInt64(executed.count), executed.first?.index ?? 0] { digest.fold(word) }
        hash = digest.value
    }

    private mutating func execute(_ command: RegisterCommand, at index: UInt64) -> ApplyResult {
        let reply: CommandReply
        switch memory.verdict(on: executed.last { $0.id == command.id }?.reply, basis: command.basis, at: index) {
        case .duplicate(let first): return .command(command.id, first, isRepeated: true)
        case .expired: reply = .expired
        case .execute: reply = act(command.action, on: command.key)
        }
        executed.append(Executed(index: index, id: command.id, reply: reply))
        let forgotten = memory.pruneUpToIndex(at: index)
        executed.removeFirst(executed.firstIndex { $0.index > forgotten } ?? 0)
        return .command(command.id, reply, isRepeated: false)
    }

    private mutating func act(_ action: RegisterCommand.Action, on key: UInt64) -> CommandReply {
        let place = place(of: key)
        switch action {
        case .put(let value, let token):
            guard !registers[place].tokens.contains(token) else { return .recognized }
            registers[place].value = value
            registers[place].tokens.append(token)
        case .compareAndSet(let expected, let new):
            guard registers[place].value == expected else { return .mismatch(registers[place].value) }
            registers[place].value = new
        }
        return .written
    }

    /// Where the register is, from now on if it was not there.
    private mutating func place(of key: UInt64) -> Int {
        let place = registers.firstIndex { $0.key >= key } ?? registers.endIndex
        if place == registers.endIndex || registers[place].key != key { registers.insert(Register(key: key), at: place) }
        return place
    }
}

// MARK: - Images

extension RegisterMachine {
    static func hash(of bytes: [UInt8]) -> UInt64 {
        var digest = StateDigest()
        digest.fold(bytes)
        return digest.value
    }

    private static let trailer: UInt64 = 0x444e_455f_4547_414d

    /// The whole state as bytes, with a trailer.
    ///
    /// - Parameter maker: Makes images of one state differ between nodes; 0 keeps them equal.
    /// - Parameter leavesOutProposals: A planted fault.
    func image(maker: NodeID, leavesOutProposals: Bool = false) -> [UInt8] {
        var bytes: [UInt8] = []
        for word in [maker.raw, applied.term.raw, applied.index.raw, hash, membership.index.raw] { bytes.append(word: word) }
        let members = membership.membership
        bytes.append(word: members.generation)
        bytes.append(word: UInt64(members.featureLevel))
        for list in [members.voters, members.outgoing, members.learners] { bytes.append(words: list.map(\.raw)) }
        bytes.append(word: UInt64(registers.count))
        for register in registers {
            bytes.append(word: register.key)
            bytes.append(word: register.value)
            bytes.append(words: register.tokens)
        }
        bytes.append(words: leavesOutProposals ? [] : executed.flatMap { [$0.index, $0.id.high, $0.id.low, $0.reply.word] })
        bytes.append(word: Self.trailer)
        return bytes
    }

    /// - Parameter isStrict: Whether the end must be there; only a planted fault does without.
    /// - Returns: Nil when the bytes are not an image.
    init?(image bytes: [UInt8], isStrict: Bool = true, memory: DeduplicationWindow) {
        var reader = WordReader(bytes)
        guard !isStrict || (bytes.count >= 8 && bytes.count % 8 == 0 && bytes.word(at: bytes.count - 8) == Self.trailer) else { return nil }
        self.memory = memory
        _ = reader.next()
        applied = EntryID(term: Term(reader.next()), index: LogIndex(reader.next()))
        hash = reader.next()
        let index = LogIndex(reader.next())
        let generation = reader.next()
        let level = UInt16(truncatingIfNeeded: reader.next())
        let lists = (0..<3).map { _ in reader.list().map(NodeID.init) }
        membership = MembershipRecord(
            index: index,
            membership: Membership(voters: lists[0], outgoing: lists[1], learners: lists[2], generation: generation, featureLevel: level))
        registers = (0..<reader.count()).map { _ in Register(key: reader.next(), value: reader.next(), tokens: reader.list()) }
        let words = reader.list()
        executed = stride(from: 0, to: words.count - 3, by: 4).map { place in
            Executed(
                index: words[place], id: ProposalID(high: words[place + 1], low: words[place + 2]), reply: CommandReply(word: words[place + 3]))
        }
    }

    #if CONCLAVE_MUTANTS
    /// A planted fault: this state, with another index beside it.
    func pretending(applied: EntryID) -> RegisterMachine {
        var state = self
        state.applied = applied
        return state
    }
    #endif
}

extension CommandReply {
    var word: UInt64 {
        switch self {
        case .written: 0
        case .recognized: 1
        case .expired: 2
        case .mismatch(let value): value &+ 3
        }
    }

    init(word: UInt64) {
        switch word {
        case 0: self = .written
        case 1: self = .recognized
        case 2: self = .expired
        default: self = .mismatch(word &- 3)
        }
    }
}

extension [UInt8] {
    fileprivate mutating func append(words: [UInt64]) {
        append(word: UInt64(words.count))
        for word in words { append(word: word) }
    }
}

/// Reads words one after the other; zeros beyond the end.
private struct WordReader {
    private let bytes: [UInt8]
    private var offset = 0

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    mutating func next() -> UInt64 {
        defer { offset += 8 }
        return offset + 8 <= bytes.count ? bytes.word(at: offset) : 0
    }

    /// The number of things that follow, no more than there are words.
    mutating func count() -> UInt64 {
        let count = next()
        return min(count, UInt64(max(0, bytes.count - offset) / 8))
    }

    mutating func list() -> [UInt64] { (0..<count()).map { _ in next() } }
}
