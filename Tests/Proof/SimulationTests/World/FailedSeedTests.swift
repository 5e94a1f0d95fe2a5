import Testing

@testable import Simulation

@Suite("Seeds that once failed")
struct FailedSeedTests {
    @Test("a repeated read request is answered before its first copy")
    func repeatedReadRequest() {
        #expect(SeedRun(events: 20_000) { SafetyChecker() }.run(seed: 996).finding == nil)
    }
}
