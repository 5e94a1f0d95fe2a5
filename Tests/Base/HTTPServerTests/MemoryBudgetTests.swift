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
        for number in 0..<3 { _ = fill(CallerShare(account: "a", caller: "\(number)"), limit) }
        #expect(fill(CallerShare(account: "a", caller: "modest"), .soft) > 10)
        for number in 0..<50 {
            _ = fill(CallerShare(account: "a", caller: "\(number)"), limit)
            _ = fill(.anonymous(from: "\(number)"), limit)
        }
        #expect(fill(CallerShare(account: "b", caller: "outsider"), .soft) > 150)
        #expect(fill(CallerShare(account: "a", caller: "administrator"), .hard) > 0)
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

    private final class Owner: ResponseOwner {
        let callerShare: CallerShare?

        init(_ name: String) { callerShare = CallerShare(account: "a", caller: name) }
    }

    @Test(arguments: [true, false], ["/greedy", "/modest"])
    func `only the unread response of a caller without memory closes a shared connection`(reads: Bool, caller: String)
        throws
    {
        let connection = try TestConnection(
            FakeResponder { request, _ in
                var response = HTTPResponse(status: 200, body: ByteBuffer(repeating: 65, count: 20_000))
                response.owner = Owner(request.path)
                return .now(response)
            })
        let held = connection.handler.memory.reserve(
            MemoryBudget.byteCountDefault / 2, for: CallerShare(account: "a", caller: "/greedy"), limit: .unlimited)
        try connection.receive(get("/greedy"))
        connection.transport.takesBytes = reads
        try withExtendedLifetime(held) { try connection.receive(get(caller)) }
        #expect(connection.isOpen == (reads || caller == "/modest"))
        connection.transport.takeAll()
    }

    @Test func `the oldest unread anonymous response makes room`() throws {
        let budget = InputBudget(byteCountMax: 100_000)
        let responder = FakeResponder { _, _ in
            .now(HTTPResponse(status: 200, body: ByteBuffer(repeating: 65, count: 20_000)))
        }
        let connections = try (0..<5).map { _ in try TestConnection(responder, anonymousOutputBudget: budget) }
        for connection in connections {
            connection.transport.takesBytes = false
            try connection.receive(get("/"))
        }
        #expect(connections.map(\.isOpen) == [false, false, true, true, true])
        for connection in connections { connection.transport.takeAll() }
        #expect(budget.usedByteCount == 0)
    }

    @Test func `a call that outlives its connection is counted until it ends`() throws {
        let answers = PromisedAnswers()
        let connection = try TestConnection(answers.responder)
        try connection.receive(get("/1"))
        #expect(connection.handler.memory.usedByteCount == 0)
        connection.handler.close()
        #expect(connection.handler.memory.usedByteCount > 0)
        answers.answer("/1")
        #expect(connection.handler.memory.usedByteCount == 0)
    }

    @Test(arguments: [CallerShare.anonymous(from: nil), CallerShare(account: "a", caller: "b")])
    func `small calls are counted before any caller has filled its share`(share: CallerShare) {
        let budget = MemoryBudget()
        var held: [MemoryBudget.Reservation] = []
        while let reservation = budget.reserve(1 << 20, for: share, limit: .hard) { held.append(reservation) }
        withExtendedLifetime(held) { #expect(budget.isUnderPressure) }
    }
}
