import Raft
import Requests
import Testing

@testable import Simulation

/// Checks which sequences of applications and client answers are valid for one proposal.
@Suite struct AnswerTrackerTests {
    private enum Event {
        case applied(CommandReply, isRepeated: Bool)
        case answered(Result<CommandReply, ProposalFailure>)
    }

    private func brokenRule(_ events: [Event]) -> String? {
        var tracker = AnswerTracker()
        let id = ProposalID(high: 1, low: 1)
        do throws(BrokenRule) {
            for (index, event) in events.enumerated() {
                switch event {
                case .applied(let reply, let isRepeated):
                    try tracker.recordApplied(id, at: LogIndex(UInt64(index + 1)), reply, isRepeated: isRepeated)
                case .answered(let answer): try tracker.recordAnswer(id, answer)
                }
            }
            return nil
        } catch {
            return String(error.rule.prefix { $0 != " " })
        }
    }

    private let done = Event.applied(.written, isRepeated: false)
    private let again = Event.applied(.written, isRepeated: true)

    @Test func exactlyOnce() {
        #expect(brokenRule([done, again, again]) == nil)
        #expect(brokenRule([done, done]) == "V12")
        #expect(brokenRule([done, .applied(.mismatch(1), isRepeated: true)]) == "V12")
        #expect(brokenRule([again]) == "V12", "marked as a repeat, but never executed")
    }

    @Test("an expired copy is refused whether or not the first ran, and the refusal is remembered")
    func expired() {
        let expired = Event.applied(.expired, isRepeated: false)
        #expect(brokenRule([done, expired, .applied(.expired, isRepeated: true)]) == nil)
        #expect(brokenRule([expired, .answered(.success(.expired))]) == nil)
        #expect(
            brokenRule([done, expired, .answered(.success(.written))]) == nil,
            "a lagging node answers from the first copy")
        #expect(brokenRule([expired, done, done]) == "V12")
    }

    @Test func answerIsUniqueAndCorrect() {
        #expect(brokenRule([done, .answered(.success(.written))]) == nil)
        #expect(brokenRule([done, .answered(.success(.written)), .answered(.success(.written))]) == "V12")
        #expect(brokenRule([done, .answered(.success(.mismatch(3)))]) == "V11")
        #expect(brokenRule([.answered(.success(.written))]) == "V11")
    }

    @Test(
        "a proposal reported as not applied is never applied",
        arguments: [.unavailable, .overloaded, .stopping] as [ProposalFailure])
    func notApplied(failure: ProposalFailure) {
        #expect(brokenRule([.answered(.failure(failure)), .applied(.expired, isRepeated: false)]) == nil)
        #expect(brokenRule([.answered(.failure(failure)), done]) == "V27")
        #expect(brokenRule([done, .answered(.failure(failure))]) == "V27")
        #expect(brokenRule([done, .answered(.failure(.outcomeUnknown))]) == nil)
    }
}
