import NIOCore
import SeededRandom
import Testing

@testable import PeerLinks

@Suite("Peer link components")
struct PartsTests {
    @Test("backoff doubles up to its limit, jitters by at most half, and restarts after a reset")
    func backoff() {
        var random = SplitMix(seed: 1)
        var backoff = Backoff(from: .milliseconds(50), to: .seconds(2))
        for full in [50, 100, 200, 400, 800, 1_600, 2_000, 2_000] as [Int64] {
            let delay = backoff.delay(using: &random)
            #expect(delay >= .milliseconds(full / 2) && delay <= .milliseconds(full))
        }
        backoff.reset()
        #expect(backoff.delay(using: &random) <= .milliseconds(50))
    }
}
