import Synchronization
import Testing

@testable import State
@testable import StateSupport

@Suite("Whether a revert may still be found")
struct RevertChecksTests {
    @Test func `the verdict is pending until every check has passed, and again if one finds evidence`() throws {
        let fixture = try StoreFixture()
        let checks = RevertChecks()
        let status = Mutex(RevertChecks.Status.unanswered)
        checks.add { _ in .passed }
        checks.add { _ in status.withLock { $0 } }
        let sequence: [RevertChecks.Status] = [.unanswered, .behind, .passed, .unanswered, .behind]
        let verdicts = sequence.map { next in
            status.withLock { $0 = next }
            return checks.isVerdictPending(in: fixture.store)
        }
        // A backup or region that is added after the checks have passed has no older history.
        #expect(verdicts == [true, true, false, false, true])
    }
}
