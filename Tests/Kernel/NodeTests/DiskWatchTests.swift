import Testing

@testable import Node

@Suite("A disk that hangs is noticed")
struct DiskWatchTests {
    private func events(_ silences: [Double]) -> [DiskWatchdog.Event?] {
        var watch = DiskWatchdog()
        return silences.map { watch.sample(stallSeconds: $0) }
    }

    @Test("it is told once that it hangs, and once that it works again")
    func hangs() {
        #expect(events([0, 4.9, 5.9, 6.9, 7.9, 0.1, 0]) == [nil, nil, nil, .hangs, nil, .recovered, nil])
    }

    @Test("a process that was stopped for a while says nothing of its disk")
    func stopped() {
        #expect(events([0, 60, 0, 0, 60, 0]) == [nil, nil, nil, nil, nil, nil])
    }
}

@Suite("A slow disk is noticed")
struct SlowWritesTests {
    private let writeOfThreeSeconds = [0.2, 1.2, 2.2]

    private func isSlow(after samples: [Double]) -> Bool {
        var writes = SlowWriteTracker()
        for seconds in samples { writes.sample(seconds) }
        return writes.isDiskSlow
    }

    private func repeated(_ samples: [Double], _ count: Int) -> [Double] { Array(repeatElement(samples, count: count).joined()) }

    @Test("five slow writes within a minute make it slow, until they are a minute old")
    func slow() {
        #expect(!isSlow(after: repeated(writeOfThreeSeconds, 4)))
        #expect(isSlow(after: repeated(writeOfThreeSeconds, 5)))
        #expect(!isSlow(after: repeated(writeOfThreeSeconds, 5) + repeated([0], 60)))
    }

    @Test("neither one hang nor many quick writes do")
    func notSlow() {
        #expect(!isSlow(after: (1...40).map(Double.init)))
        #expect(!isSlow(after: repeated([0.9], 60)))
    }
}
