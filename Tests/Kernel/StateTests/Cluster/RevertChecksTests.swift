import RecoveryRules
import Synchronization
import Testing

@testable import State
@testable import StateSupport

@Suite("Whether a revert may still be found")
struct RevertChecksTests {
    @Test func `the verdict is pending until every check has passed, and again if one finds evidence`() throws {
        let fixture = try StoreFixture()
        let checks = RevertChecks()
        let status = Mutex(RecoveryFacts.Evidence.pending)
        checks.add { _ in RecoveryFacts(.restart, .running) }
        checks.add { _ in RecoveryFacts(.restart, .running, backup: status.withLock { $0 }) }
        let sequence: [RecoveryFacts.Evidence] = [.pending, .newer, .nothingNewer, .pending, .newer]
        let verdicts = sequence.map { next in
            status.withLock { $0 = next }
            return checks.isVerdictPending(in: fixture.store)
        }
        // A backup or region that is added after the checks have passed has no older history.
        #expect(verdicts == [true, true, false, false, true])
    }
}
