import Access
import HTTPServer
import Testing

@testable import API

struct AdmissionTests {
    private let now = ContinuousClock.now

    private func share(_ name: String) -> CallerShare { CallerShare(account: String(name.prefix(1)), caller: name) }

    private func queue(running: (Int, Int, Int) = (0, 0, 0), count: Int = 100, byteCount: Int = 1_000) -> FairQueue<
        String
    > {
        FairQueue(
            QueueLimits(concurrency: running, waitingCountMax: count, waitingBytesMax: byteCount, timeout: .seconds(5)))
    }

    /// A caller's account is the first letter of its name.
    @discardableResult
    private func add(_ names: [String], byteCount: Int = 1, to queue: inout FairQueue<String>) -> [String] {
        names.flatMap { name in
            _ = queue.add(name, for: share(name), byteCount: byteCount, at: now)
            return queue.dropExcess(newest: share(name)).map(\.item)
        }
    }

    @Test func `accounts take turns, and so do the callers of one account`() {
        var queue = queue(running: (1, 1, 1))
        add(["a1", "a1", "a1", "a1", "a2", "b1", "b1"], to: &queue)
        var order: [String] = []
        while let entry = queue.startNext() {
            order.append(entry.item)
            queue.finish(entry.share)
        }
        #expect(order == ["a1", "b1", "a2", "b1", "a1", "a1", "a1"])
    }

    @Test func `one caller cannot take all of its account's slots, nor one account all slots`() {
        var queue = queue(running: (1, 2, 3))
        #expect(
            ["a1", "a1", "a2", "a3", "b1", "c1"].map { queue.startNow(for: share($0)) } == [
                true, false, true, false, true, false,
            ])
    }

    @Test func `one caller may fill the queue, but is evicted until the shares are equal`() {
        var queue = queue(count: 4)
        #expect(add(Array(repeating: "a1", count: 5), to: &queue) == ["a1"])
        #expect(add(["a2"], to: &queue) == ["a1"])
        #expect(add(["b1", "b1", "b1"], to: &queue) == ["a1", "a1", "b1"])
        #expect(add(["a1", "a2"], to: &queue) == ["a1", "a2"])
    }

    @Test func `memory is reclaimed from the caller that holds the most`() {
        var queue = queue()
        add(["a1", "a1"], byteCount: 450, to: &queue)
        #expect(add(Array(repeating: "a2", count: 11), byteCount: 10, to: &queue) == ["a1"])
        #expect(add(["b1"], byteCount: 900, to: &queue) == ["b1"])
    }

    @Test func `an entry can be removed once, and expires otherwise`() {
        var queue = queue()
        let numbers = (0..<5).map { queue.add("\($0)", for: share("a1"), byteCount: 1, at: now + .seconds($0)) }
        #expect(queue.remove(numbers[1], of: share("a1"))?.item == "1")
        #expect(queue.remove(numbers[1], of: share("a1")) == nil)
        #expect(queue.dropExpired(at: now + .seconds(7)).map(\.item) == ["0", "2"])
    }

    @Test func `all sessions of a role have one share, and each person has their own`() {
        func share(_ name: String, person: String? = nil) -> CallerShare {
            var session = Session(.role(id: "AROA1", name: "app"), name: name, issuedAt: 0, expiresAt: 1)
            session.signIn = person.map {
                Session.SignIn(id: [], account: "123456789012", personName: $0, hasSecondFactor: false, expiresAt: 1)
            }
            return CallerShare(of: Principal(.session(session), in: "123456789012", accessKeyID: name))
        }
        #expect(share("one") == share("two") && share("one", person: "ann") == share("two", person: "ann"))
        #expect(Set([share("one"), share("one", person: "ann"), share("one", person: "bob")]).count == 3)
    }

    @Test func `throttling is reported after ten seconds, and cleared by a pause`() {
        let callers = ThrottledCallers()
        let root = Principal(rootOf: "123456789012", accessKeyID: "A")
        for second in [0, 6] { callers.record(root, action: "a", partition: "aws", at: now + .seconds(second)) }
        #expect(callers.persistentlyThrottled(at: now + .seconds(11)).isEmpty)
        callers.record(root, action: "b", partition: "aws", at: now + .seconds(12))
        #expect(
            callers.persistentlyThrottled(at: now + .seconds(13)).map { [$0.name, $0.action] } == [[root.arn, "b"]])
        #expect(callers.persistentlyThrottled(at: now + .seconds(23)).isEmpty)
    }
}
