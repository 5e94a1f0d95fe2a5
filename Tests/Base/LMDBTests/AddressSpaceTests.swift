import Foundation
import LMDB
import Testing

/// Maps that start small because address space is short. Tests that set a limit run in a child process.
struct AddressSpaceTests {
    /// Limits the address space to what the process has mapped, plus `byteCount`.
    private static func limitAddressSpace(leaving byteCount: Int) throws {
        let fields = try String(contentsOfFile: "/proc/self/statm", encoding: .utf8).split(separator: " ")
        let size = UInt(try #require(Int(fields[0])) * Int(getpagesize()) + byteCount)
        var limit = rlimit(rlim_cur: size, rlim_max: size)
        try #require(setrlimit(__rlimit_resource_t(RLIMIT_AS.rawValue), &limit) == 0)
    }

    @Test func `opening halves a map that does not fit`() async {
        await #expect(processExitsWith: .success) {
            try AddressSpaceTests.limitAddressSpace(leaving: 3 << 30)
            try #expect(withEnvironment(mapSize: 256 << 30) { try $0.statistics().mapSizeBytes } == 2 << 30)
        }
    }

    @Test func `a map that cannot double grows until the address space is used up`() async {
        await #expect(processExitsWith: .success) {
            try withEnvironment(mapSize: 4 << 30) { environment in
                let table = try environment.openRawTable("t")
                try AddressSpaceTests.limitAddressSpace(leaving: 1 << 30)
                #expect(throws: LMDBError(.system(ENOMEM), during: "test")) {
                    for _ in 0..<20 { try environment.growMap(after: environment.statistics().mapSizeBytes) }
                }
                try #expect(environment.statistics().mapSizeBytes > (5 << 30) - (256 << 20))
                try environment.write { txn in try table.put([1], [2], in: &txn) }
                try #expect(environment.read { txn in try table.get([1], in: txn) } == [2])
            }
        }
    }

    @Test(.timeLimit(.minutes(5))) func `a bulk load outgrows its first map by doubling it`() throws {
        let value = [UInt8](repeating: 0x5A, count: 4_000)
        try withEnvironment(mapSize: 256 << 10) { environment in
            let table = try environment.openRawTable("t")
            var sizes = Set<Int>()
            for batch in UInt64(0)..<40 {
                var txn = try environment.beginBatch(byteCount: 5 * value.count)
                for key in batch * 5..<batch * 5 + 5 { try table.append(key, value.span.bytes, in: &txn) }
                try txn.commit()
                sizes.insert(try environment.statistics().mapSizeBytes)
            }
            #expect(sizes == [512 << 10, 1 << 20, 2 << 20])
            try #expect(environment.read { txn in try table.count(in: txn) } == 200)
        }
    }
}
