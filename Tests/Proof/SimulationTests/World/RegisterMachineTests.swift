import Raft
import Requests
import Testing

@testable import Simulation

@Suite struct RegisterMachineTests {
    private static let founding = Membership(voters: [NodeID(1), NodeID(2), NodeID(3)], featureLevel: 1)
    private static let memory = DeduplicationWindow(span: 3)

    private func empty() -> RegisterMachine { RegisterMachine(membership: Self.founding, memory: Self.memory) }

    private func command(_ number: UInt64, key: UInt64 = 0, basis: UInt64 = 1, _ action: RegisterCommand.Action)
        -> RegisterCommand
    {
        RegisterCommand(id: ProposalID(high: 1, low: number), basis: basis, key: key, action: action)
    }

    private func put(_ number: UInt64, key: UInt64 = 0, basis: UInt64 = 1, _ value: UInt64) -> RegisterCommand {
        command(number, key: key, basis: basis, .put(value, token: value))
    }

    private func entry(_ command: RegisterCommand, at index: LogIndex, padding: Int = 0) -> Entry {
        let body = Entry.Body.command(Command(command.encoded(padding: padding), featureLevel: command.featureLevel))
        return Entry(id: EntryID(term: Term(1), index: index), body: body)
    }

    /// Applies a no-op and then `commands`. Returns the machine, the replies, and whether each command was a repeat.
    private func machine(_ commands: [RegisterCommand]) -> (RegisterMachine, [CommandReply], repeated: [Bool]) {
        var machine = empty()
        _ = machine.apply(Entry(id: EntryID(term: Term(1), index: LogIndex(1)), body: .noop), level: 1)
        var replies: [CommandReply] = []
        var repeated: [Bool] = []
        for (position, command) in commands.enumerated() {
            guard
                case .command(command.id, let reply, let isRepeated)? = machine.apply(
                    entry(command, at: machine.applied.index.next, padding: position), level: 1)
            else {
                Issue.record("\(command) was not applied, or was applied under another ID")
                continue
            }
            replies.append(reply)
            repeated.append(isRepeated)
        }
        return (machine, replies, repeated)
    }

    @Test func putsAndComparesAndSets() {
        let (machine, replies, _) = machine([
            put(1, 10), command(2, .compareAndSet(expected: 10, new: 11)),
            command(3, basis: 2, .compareAndSet(expected: 10, new: 12)),
            put(4, key: 5, basis: 3, 13),
        ])
        #expect(replies == [.written, .written, .mismatch(11), .written])
        #expect([0, 5, 6].map(machine.value) == [11, 13, 0])
    }

    @Test("commands round-trip through their encoding", arguments: [0, 1, 300])
    func encoding(padding: Int) {
        let commands = [
            command(7, key: 9, basis: 3, .put(1 << 60, token: 2)),
            command(8, key: 8, .compareAndSet(expected: 1, new: .max)),
        ]
        for command in commands { #expect(RegisterCommand(command.encoded(padding: padding), level: 1) == command) }
        #expect(RegisterCommand([], level: 1) == nil)
        #expect(RegisterCommand([UInt8](repeating: 9, count: 60), level: 1) == nil)
    }

    // MARK: Exactly once

    @Test("a repeated proposal changes nothing and has the same answer")
    func repeatedProposal() {
        let first = command(1, .compareAndSet(expected: 5, new: 10))
        let (machine, replies, repeated) = machine([first, put(2, 5), first])
        #expect(replies == [.mismatch(0), .written, .mismatch(0)])
        #expect(repeated == [false, false, true])
        #expect(machine.value(of: 0) == 5)
    }

    @Test("a repeated put under another proposal changes nothing")
    func repeatedToken() {
        let (machine, replies, _) = machine([put(1, 10), put(2, 11), put(3, basis: 3, 10)])
        #expect(replies == [.written, .written, .recognized])
        #expect(machine.value(of: 0) == 11)
    }

    @Test("a proposal is remembered for a limited span, then refused")
    func forgetting() {
        let others = (2...5).map { put($0, basis: $0, $0) }
        let (machine, replies, _) = machine([put(1, 10)] + others + [put(1, 10)])
        #expect(replies.last == .expired)
        #expect(machine.executed.map(\.index) == [5, 6, 7])
    }

    // MARK: Snapshots

    private var sample: RegisterMachine {
        machine([put(1, 10), put(2, key: 3, 20), command(3, key: 1, .compareAndSet(expected: 7, new: 8))]).0
    }

    @Test func aSnapshotRestoresTheWholeState() throws {
        let image = sample.image(maker: NodeID(2))
        #expect(try #require(RegisterMachine(image: image, memory: Self.memory)) == sample)
        #expect(sample.executed.count == 3)
        #expect(sample.image(maker: NodeID(3)) != image)
        #expect(sample.image(maker: NodeID(2), leavesOutProposals: true) != image)
    }

    @Test("a truncated snapshot is refused")
    func truncatedSnapshot() {
        let image = sample.image(maker: NodeID(1))
        for count in 0..<image.count {
            #expect(RegisterMachine(image: Array(image.prefix(count)), memory: Self.memory) == nil)
        }
    }

    @Test(
        "replies round-trip through their snapshot encoding",
        arguments: [.written, .recognized, .expired, .mismatch(0), .mismatch(.max - 3)] as [CommandReply])
    func words(reply: CommandReply) { #expect(CommandReply(word: reply.word) == reply) }

    // MARK: The hash

    @Test("different commands give different hashes")
    func hashes() {
        #expect(machine([put(1, 10)]).0.hash != machine([put(1, 11)]).0.hash)
        #expect(machine([put(1, 10)]).0 == machine([put(1, 10)]).0)
    }

    @Test("different remembered proposals give different hashes")
    func hashOfProposals() throws {
        var whole = sample
        var bare = try #require(
            RegisterMachine(image: whole.image(maker: NodeID(1), leavesOutProposals: true), memory: Self.memory))
        #expect(bare != whole)
        let next = entry(put(9, basis: 4, 11), at: whole.applied.index.next)
        _ = whole.apply(next, level: 1)
        _ = bare.apply(next, level: 1)
        #expect(bare.hash != whole.hash)
    }

    // MARK: Levels and memberships

    @Test("an old program stops at an unknown command")
    func unknownCommand() {
        var machine = sample
        let before = machine
        let next = entry(command(9, basis: 4, .compareAndSet(expected: 10, new: 1)), at: machine.applied.index.next)
        #expect(machine.apply(next, level: 0) == nil)
        #expect(machine == before)
        #expect(machine.apply(next, level: 1) == .command(ProposalID(high: 1, low: 9), .written, isRepeated: false))
    }

    @Test func membershipsAreRemembered() {
        var machine = empty()
        let next = Membership(voters: [NodeID(1), NodeID(2)], learners: [NodeID(3)], generation: 1, featureLevel: 1)
        #expect(machine.apply(Entry(id: EntryID(term: Term(1), index: LogIndex(1)), body: .noop), level: 1) == .nothing)
        #expect(
            machine.apply(Entry(id: EntryID(term: Term(1), index: LogIndex(2)), body: .membership(next)), level: 1)
                == .nothing)
        #expect(machine.membership == MembershipRecord(index: LogIndex(2), membership: next))
        #expect(
            RegisterMachine(image: machine.image(maker: NodeID(1)), memory: Self.memory)?.membership
                == machine.membership)
    }
}
