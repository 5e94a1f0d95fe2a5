internal import Crypto
internal import Glibc

/// A body above ``HTTPLimits/bodyBytesMax``, such as a function's code. It is hashed as it arrives, and never copied.
///
/// When the budget has no room for it, its bytes are dropped and the hashing goes on. The signature can still be checked then, and the retry of a
/// request that was signed can be recognized by its head: see ``DroppedUploads``.
///
/// Sendable: one party uses it at a time. That is the connection until the body is complete, and then whoever the responder hands it to.
package final class Upload: @unchecked Sendable {
    /// Memory is taken in such steps: a multiple of every page size.
    private static let stepByteCount = 256 << 10

    package let byteCount: Int
    /// See ``Responder/reserveUpload(_:bodyByteCount:)``.
    package internal(set) var reservation: (any Sendable)?
    private let share: InputBudget.Share
    /// Addresses for the whole body, of which only the first `capacity` bytes are backed by memory. Nil once the bytes are dropped.
    private var start: UnsafeMutableRawPointer?
    private var capacity = 0
    private var receivedByteCount = 0
    private var hasher = SHA256Hasher()

    /// - Parameter whenEvicted: Nil for a body with a reservation, which evicts others and is not evicted.
    init(byteCount: Int, budget: InputBudget, whenEvicted: (@Sendable () -> Void)?) {
        self.byteCount = byteCount
        share = InputBudget.Share(of: budget, priority: whenEvicted == nil ? .high : .low)
        share.whenEvicted = whenEvicted
        let reserved = mmap(nil, byteCount, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)
        start = reserved == MAP_FAILED ? nil : reserved
    }

    deinit { drop() }

    var isComplete: Bool { receivedByteCount == byteCount }
    package var isDropped: Bool { start == nil }

    /// Takes as many bytes as belong to the body; the caller wipes the original.
    ///
    /// - Returns: How many that are.
    func append(_ bytes: UnsafeRawBufferPointer) -> Int {
        let added = UnsafeRawBufferPointer(rebasing: bytes.prefix(byteCount - receivedByteCount))
        hasher.update(added.bytes)
        if receivedByteCount + added.count > capacity { grow(toHold: receivedByteCount + added.count) }
        if let start { UnsafeMutableRawBufferPointer(start: start + receivedByteCount, count: added.count).copyMemory(from: added) }
        receivedByteCount += added.count
        return added.count
    }

    private func grow(toHold needed: Int) {
        guard let start else { return }
        let grown = min((needed / Self.stepByteCount + 1) * Self.stepByteCount, byteCount)
        guard share.resize(to: grown), mprotect(start, grown, PROT_READ | PROT_WRITE) == 0 else { return drop() }
        capacity = grown
    }

    /// Ends the receiving. The body keeps its part of the budget for as long as it exists.
    ///
    /// - Returns: Its SHA-256.
    func finish() -> Digest {
        if !share.pin() { drop() }
        return hasher.finalize()
    }

    func dropIfEvicted() {
        if share.isEvicted { drop() }
    }

    /// Lends the complete body, which may be changed in place. Empty if it was dropped.
    package func withBytes<Result, Failure: Error>(_ body: (UnsafeMutableRawBufferPointer) throws(Failure) -> Result) throws(Failure) -> Result {
        defer { withExtendedLifetime(self) {} }
        return try body(UnsafeMutableRawBufferPointer(start: start, count: isDropped ? 0 : byteCount))
    }

    /// Wipes what lies behind the first `count` bytes of the complete body, and returns its memory to the system.
    package func discard(after count: Int) {
        let kept = (count / Self.stepByteCount + 1) * Self.stepByteCount
        guard let start, kept < capacity else { return }
        wipe(UnsafeMutableRawBufferPointer(start: start + kept, count: capacity - kept))
        madvise(start + kept, capacity - kept, MADV_DONTNEED)
        capacity = kept
    }

    private func drop() {
        guard let start = start.take() else { return }
        wipe(UnsafeMutableRawBufferPointer(start: start, count: min(receivedByteCount, capacity)))
        munmap(start, byteCount)
        share.giveBack()
    }
}
