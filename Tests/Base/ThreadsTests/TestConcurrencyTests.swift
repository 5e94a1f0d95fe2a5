import CTestConcurrency
import Glibc
import Synchronization
import Testing

/// Fails if the toolchain ignores `CTestConcurrency`, which would explain timeouts in other tests.
struct TestConcurrencyTests {
    private static let running = Atomic(0)

    @Test(arguments: 1...50)
    func `only a few tests run at once`(_: Int) async throws {
        let limit = try #require(getenv(TEST_CONCURRENCY_VARIABLE).flatMap { Int(String(cString: $0)) })
        let count = Self.running.add(1, ordering: .relaxed).newValue
        for _ in 0..<20 { await Task.yield() }
        Self.running.subtract(1, ordering: .relaxed)
        #expect(count <= limit)
    }
}
