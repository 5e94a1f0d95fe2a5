import Raft
import Requests
import Testing

@testable import Simulation

/// Checks each rule with a valid and an invalid history of one register and two clients.
@Suite struct ClientHistoryTrackerTests {
    private static let key: UInt64 = 5

    private func id(_ number: Int) -> ProposalID { ProposalID(high: 1, low: UInt64(number)) }

    /// Builds an operation. A write is answered by the proposal whose ID has the operation's number.
    private func operation(
        _ number: Int, _ kind: ClientOperation.Kind, _ outcome: ClientOperation.Outcome? = nil, at time: UInt64 = 0
    ) -> ClientOperation {
        ClientOperation(
            number: number, client: number, key: Self.key, kind: kind, begin: .zero,
            end: outcome == nil ? nil : VirtualTime(nanoseconds: time),
            outcome: outcome, proposal: kind == .get ? nil : id(number))
    }

    private func apply(
        _ action: RegisterCommand.Action, by number: Int, at index: UInt64, _ reply: CommandReply = .written,
        to tracker: inout ClientHistoryTracker
    ) throws(BrokenRule) {
        let command = RegisterCommand(id: id(number), basis: 1, key: Self.key, action: action)
        try tracker.recordApplied(command, at: LogIndex(index), .command(id(number), reply, isRepeated: false))
    }

    private func put(_ value: UInt64) -> RegisterCommand.Action { .put(value, token: value) }

    /// Returns the rule that `body` breaks, or nil.
    private func brokenRule(_ body: (inout ClientHistoryTracker) throws(BrokenRule) -> Void) -> String? {
        var tracker = ClientHistoryTracker()
        do throws(BrokenRule) {
            try body(&tracker)
            return nil
        } catch {
            return String(error.rule.prefix { $0 != " " })
        }
    }

    /// Like `brokenRule`, but runs after operation 1 has written 10 at index 13 and been acknowledged.
    private func brokenRuleAfterWrite(_ body: (inout ClientHistoryTracker) throws(BrokenRule) -> Void) -> String? {
        brokenRule { tracker throws(BrokenRule) in
            tracker.recordInvocation(operation(1, .put(10)))
            try apply(put(10), by: 1, at: 13, to: &tracker)
            try tracker.recordCompletion(operation(1, .put(10), .written, at: 100))
            try body(&tracker)
        }
    }

    private func read(_ tracker: inout ClientHistoryTracker, at index: UInt64, value: UInt64, returned: UInt64)
        throws(BrokenRule)
    {
        tracker.recordInvocation(operation(2, .get))
        try tracker.recordServedRead(operation(2, .get), applied: LogIndex(index)) { _ in value }
        try tracker.recordCompletion(operation(2, .get, .read(returned)))
    }

    @Test func acknowledgedIsApplied() {
        #expect(
            brokenRuleAfterWrite { tracker throws(BrokenRule) in
                try tracker.checkFinalHistory([
                    operation(1, .put(10), .written), operation(2, .put(11), .failed), operation(3, .put(12), .unknown),
                ])
            } == nil)
        #expect(
            brokenRule { tracker throws(BrokenRule) in try tracker.recordCompletion(operation(1, .put(10), .written)) }
                == "V11"
        )
        #expect(
            brokenRule { tracker throws(BrokenRule) in try tracker.checkFinalHistory([operation(1, .put(10), .written)])
            } == "V11")
    }

    @Test func failedIsNotApplied() {
        #expect(
            brokenRuleAfterWrite { tracker throws(BrokenRule) in
                try tracker.checkFinalHistory([operation(1, .put(10), .failed)])
            } == "V27")
        // One attempt reported a mismatch, although another attempt wrote the value.
        #expect(
            brokenRuleAfterWrite { tracker throws(BrokenRule) in
                try tracker.checkFinalHistory([operation(1, .compareAndSet(expected: 3, new: 10), .mismatch(4))])
            } == "V27")
    }

    @Test("a put is applied once, however many proposals carry it")
    func tokens() {
        #expect(
            brokenRuleAfterWrite { tracker throws(BrokenRule) in
                try apply(put(11), by: 2, at: 14, to: &tracker)
                try apply(put(10), by: 3, at: 15, .recognized, to: &tracker)
                try read(&tracker, at: 15, value: 11, returned: 11)
            } == nil)
        #expect(
            brokenRuleAfterWrite { tracker throws(BrokenRule) in try apply(put(10), by: 3, at: 15, to: &tracker) }
                == "V13")
        #expect(
            brokenRuleAfterWrite { tracker throws(BrokenRule) in
                try apply(put(11), by: 3, at: 15, .recognized, to: &tracker)
            } == "V13")
        // The same value arrives with a different token.
        #expect(
            brokenRuleAfterWrite { tracker throws(BrokenRule) in
                try apply(.put(10, token: 4), by: 3, at: 15, to: &tracker)
            } == "V12")
    }

    @Test("every reply matches the register's value at that point")
    func repliesFollowTheRegister() {
        func compareAndSet(_ expected: UInt64, _ reply: CommandReply) -> String? {
            brokenRuleAfterWrite { tracker throws(BrokenRule) in
                try apply(.compareAndSet(expected: expected, new: 20), by: 2, at: 14, reply, to: &tracker)
            }
        }
        #expect(compareAndSet(10, .written) == nil)
        #expect(compareAndSet(9, .mismatch(10)) == nil)
        // In order: a write that should have failed, a mismatch that should have succeeded, and a mismatch with the
        // wrong value.
        #expect(compareAndSet(9, .written) == "V13")
        #expect(compareAndSet(10, .mismatch(10)) == "V13")
        #expect(compareAndSet(9, .mismatch(11)) == "V13")
        // A put is unconditional, so it cannot mismatch.
        #expect(
            brokenRuleAfterWrite { tracker throws(BrokenRule) in
                try apply(put(11), by: 2, at: 14, .mismatch(10), to: &tracker)
            } == "V13")
    }

    @Test("a mismatch leaves the register unchanged")
    func mismatchChangesNothing() {
        #expect(
            brokenRuleAfterWrite { tracker throws(BrokenRule) in
                try apply(.compareAndSet(expected: 9, new: 20), by: 2, at: 14, .mismatch(10), to: &tracker)
                try apply(.compareAndSet(expected: 20, new: 30), by: 3, at: 15, .mismatch(10), to: &tracker)
            } == nil)
    }

    @Test func freshReads() {
        #expect(
            brokenRuleAfterWrite { tracker throws(BrokenRule) in try read(&tracker, at: 13, value: 10, returned: 10) }
                == nil)
        #expect(
            brokenRuleAfterWrite { tracker throws(BrokenRule) in try read(&tracker, at: 12, value: 0, returned: 0) }
                == "V14")
    }

    @Test("a state reported as current includes all earlier acknowledged writes")
    func age() {
        func isCurrent(_ index: UInt64, asOf time: UInt64) -> String? {
            brokenRuleAfterWrite { tracker throws(BrokenRule) in
                try tracker.checkIsCurrent(LogIndex(index), asOf: VirtualTime(nanoseconds: time))
            }
        }
        #expect(isCurrent(13, asOf: 101) == nil)
        #expect(isCurrent(12, asOf: 100) == nil)
        #expect(isCurrent(12, asOf: 101) == "V14")
    }

    @Test func readsFollowTheHistory() {
        // Until the write is acknowledged, a read may return the older value.
        #expect(
            brokenRule { tracker throws(BrokenRule) in
                try apply(put(10), by: 1, at: 13, to: &tracker)
                try read(&tracker, at: 12, value: 0, returned: 0)
            } == nil)
        #expect(
            brokenRuleAfterWrite { tracker throws(BrokenRule) in try read(&tracker, at: 14, value: 11, returned: 11) }
                == "V13")
        #expect(
            brokenRuleAfterWrite { tracker throws(BrokenRule) in try read(&tracker, at: 14, value: 10, returned: 12) }
                == "V13")
    }

    @Test func writesFollowRealTime() {
        // A write that starts after another was acknowledged must not take effect before it.
        #expect(
            brokenRule { tracker throws(BrokenRule) in
                tracker.recordInvocation(operation(1, .put(10)))
                try apply(put(11), by: 3, at: 12, to: &tracker)
                try apply(put(10), by: 1, at: 13, to: &tracker)
                try tracker.recordCompletion(operation(1, .put(10), .written))
                tracker.recordInvocation(operation(3, .put(11)))
                try tracker.recordCompletion(operation(3, .put(11), .written))
            } == "V13")
    }
}
