import Keyring
import Testing

@testable import State

struct CommitTimesTests {
    private func time(_ seconds: Int64) -> Timestamp { Timestamp(millisecondsSince1970: (1_000 + seconds) * 1_000) }

    /// Entries 1 and 2 are committed at second 10, entries 3 and 4 at second 20, and so on.
    private func times(areExact: Bool) -> CommitTimes {
        CommitTimes(
            marks: (1...5).map {
                CommitTimes.Mark(lastIndex: UInt64(2 * $0), time: time(Int64(10 * $0)), isExact: areExact)
            },
            skewMilliseconds: 7)
    }

    @Test(arguments: [-300, -3, 0, 3, 300] as [Int64])
    func exactTimesDecideWhateverTheProposersClockShows(skew: Int64) {
        for index: Int64 in 1...10 {
            let committedAt = (index + 1) / 2 * 10
            for moment in [committedAt - 1, committedAt, committedAt + 1] {
                let isLater = times(areExact: true).isEntry(
                    UInt64(index), proposedAt: time(committedAt + skew), after: time(moment))
                #expect(isLater == (moment < committedAt))
            }
        }
    }

    @Test func anUpperBoundOverrulesOnlyADateThatIsAheadOfIt() {
        let bounds = times(areExact: false)
        #expect(!bounds.isEntry(3, proposedAt: time(12), after: time(13)))
        #expect(bounds.isEntry(3, proposedAt: time(14), after: time(13)))
        #expect(!bounds.isEntry(3, proposedAt: time(140), after: time(21)))
        #expect(bounds.isEntry(3, proposedAt: time(140), after: time(19)))
    }

    @Test func timesAreSealedWithTheirSegment() throws {
        let keyring = Keyring.forTesting()
        let segment = LogSegment(lastIndex: 10, entries: [], stateHash: nil, commitTimes: times(areExact: true))
        let opened = try LogSegment(opening: segment.sealed(as: "name", with: keyring), named: "name", with: keyring)
        #expect(opened.commitTimes == segment.commitTimes)
    }
}
