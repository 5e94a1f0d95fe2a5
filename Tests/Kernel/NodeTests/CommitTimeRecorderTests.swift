import State
import Synchronization
import Testing

@testable import Node

final class CommitTimeRecorderTests: Sendable {
    private let reading = Mutex(ClusterClock.Reading(wall: 1_000_000, monotonic: 0))

    private func makeRecorder() -> CommitTimeRecorder { CommitTimeRecorder { self.reading.withLock { $0 } } }

    private func advance(_ milliseconds: Int64, jumping jump: Int64 = 0) {
        reading.withLock { $0 = .init(wall: $0.wall + milliseconds + jump, monotonic: $0.monotonic + milliseconds) }
    }

    @Test func entriesFromBeforeTheStartHaveOnlyAnUpperBound() {
        let recorder = makeRecorder()
        recorder.recordCommit(8...9, isExact: true)
        recorder.recordCommit(10...10, isExact: true)
        advance(1)
        recorder.recordCommit(11...12, isExact: true)
        #expect(recorder.marks(of: 5...11).map(\.lastIndex) == [7, 10, 12])
        #expect(recorder.marks(of: 5...9).map(\.isExact) == [false, true])
        #expect(recorder.marks(of: 8...10).map(\.lastIndex) == [10])
    }

    @Test func memoryIsBoundedAndNoMarkBecomesWrong() {
        let recorder = makeRecorder()
        let indexes = 1...UInt64(3 * CommitTimeRecorder.marksMax)
        for index in indexes {
            advance(1)
            recorder.recordCommit(index...index, isExact: true)
        }
        let times = CommitTimes(marks: recorder.marks(of: indexes))
        #expect(times.marks.count < CommitTimeRecorder.marksMax)
        let wrongIndex = indexes.first { index in
            guard let mark = times.mark(of: index) else { return true }
            let delay = mark.time.millisecondsSince1970 - 1_000_000 - Int64(index)
            return mark.isExact ? delay != 0 : delay < 0 || index > indexes.upperBound - 8_000
        }
        #expect(wrongIndex == nil)
    }

    @Test(arguments: [-120_000, -2_000, 0, 2_000, 120_000] as [Int64])
    func aStepBeyondTheToleranceIsAJump(step: Int64) {
        let recorder = makeRecorder()
        recorder.recordCommit(1...4, isExact: true)
        advance(60_000, jumping: step)
        recorder.recordCommit(5...5, isExact: true)
        let from = Timestamp(millisecondsSince1970: 1_000_000)
        let jump = ClockJump(index: 4, from: from, to: from.adding(milliseconds: step))
        #expect(recorder.firstJump == (abs(step) > ClockJump.tolerance ? jump : nil))
    }
}
