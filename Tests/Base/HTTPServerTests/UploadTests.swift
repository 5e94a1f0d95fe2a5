import Testing

@testable import Crypto

@testable import HTTPServer

struct UploadTests {
    private static let body = (0..<600_000).map { UInt8(truncatingIfNeeded: $0) }

    private func upload(_ budget: InputBudget, isSigned: Bool = false) -> Upload {
        let ignore: @Sendable () -> Void = {}
        let upload = Upload(byteCount: Self.body.count, budget: budget, onEviction: isSigned ? nil : ignore)
        Self.body.withUnsafeBytes { bytes in
            for start in stride(from: 0, to: bytes.count, by: 100_000) {
                _ = upload.append(UnsafeRawBufferPointer(rebasing: bytes[start..<start + 100_000]))
            }
        }
        return upload
    }

    @Test func `a body dropped for lack of memory is still hashed`() {
        let budget = InputBudget(byteCountMax: 1_000_000)
        do {
            let first = upload(budget)
            let second = upload(budget)
            defer { withExtendedLifetime(first) {} }
            let hash = Self.body.withUnsafeBytes { SHA256.hash($0.bytes) }
            #expect(first.finish() == hash && second.finish() == hash)
            let kept = first.withBytes { Array($0) }
            #expect(kept == Self.body && second.isDropped && budget.usedByteCount == Self.body.count)
        }
        #expect(budget.usedByteCount == 0)
    }

    @Test(arguments: [false, true])
    func `a signed body evicts an incomplete body, but not a complete one`(isComplete: Bool) {
        let budget = InputBudget(byteCountMax: 1_000_000)
        let other = upload(budget)
        if isComplete { _ = other.finish() }
        let signed = upload(budget, isSigned: true)
        other.dropIfEvicted()
        #expect(other.isDropped != isComplete && signed.isDropped == isComplete)
    }
}
