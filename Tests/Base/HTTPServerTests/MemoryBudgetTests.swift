import NIOCore
import Testing

@testable import HTTPServer
@testable import HTTPSupport

@Suite struct MemoryBudgetTests {
    @Test(arguments: [MemoryBudget.Limit.soft, .hard])
    func `a greedy caller leaves room for its account, and a greedy account for others`(limit: MemoryBudget.Limit) {
        let budget = MemoryBudget(byteCountMax: 3_000)
        var held: [MemoryBudget.Reservation] = []
        func fill(_ share: CallerShare, _ limit: MemoryBudget.Limit) -> Int {
            let before = held.count
            while let reservation = budget.reserve(1, for: share, limit: limit) { held.append(reservation) }
            return held.count - before
        }
        #expect((1_000..<1_300).contains(fill(CallerShare(account: "a", caller: "greedy"), limit)))
        #expect(fill(CallerShare(account: "a", caller: "colleague"), .soft) > 100)
        for number in 0..<50 {
            _ = fill(CallerShare(account: "a", caller: "\(number)"), limit)
            _ = fill(.anonymous(from: "\(number)"), limit)
        }
        #expect(fill(CallerShare(account: "b", caller: "outsider"), .soft) > 200)
        held = []
        #expect(budget.usedByteCount == 0)
    }

    @Test(arguments: [true, false])
    func `waiting responses are counted until they are sent or their connection closes`(isSent: Bool) throws {
        let answers = PromisedAnswers()
        let connection = try TestConnection(answers.responder)
        connection.transport.takesBytes = false
        try connection.receive(get("/1") + get("/2"))
        answers.answer("/2", body: ByteBuffer(repeating: 65, count: 100_000))
        #expect(connection.handler.memory.usedByteCount >= 100_000)
        answers.answer("/1", body: ByteBuffer(repeating: 65, count: 100_000))
        #expect(connection.handler.memory.usedByteCount >= 200_000)
        if isSent { connection.transport.takeAll() } else { connection.advance(.seconds(30)) }
        #expect(connection.handler.memory.usedByteCount == 0 && connection.isOpen == isSent)
    }

    @Test(arguments: [true, false])
    func `a caller without memory loses only connections that do not read`(reads: Bool) throws {
        let connection = try TestConnection(FakeResponder())
        let held = connection.handler.memory.reserve(
            MemoryBudget.byteCountDefault / 2, for: .anonymous(from: "127.0.0.1"), limit: .unlimited)
        connection.transport.takesBytes = reads
        try withExtendedLifetime(held) { try connection.receive(get("/1")) }
        #expect(connection.isOpen == reads)
    }
}
