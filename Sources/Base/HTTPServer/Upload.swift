internal import Crypto
internal import Glibc

/// A request body larger than ``HTTPLimits/bodyBytesMax``, such as a function's code. It is hashed as it arrives and
/// never copied.
///
/// If the budget has no room, the bytes are dropped but hashing continues. The signature can then still be checked, and
/// the retry of a validly signed request can be recognized by its head; see ``DroppedUploads``.
///
/// Sendable: it has one user at a time, first the connection and, once the body is complete, whatever code the
/// responder passes it to.
package final class Upload: @unchecked Sendable {
    /// Memory is committed in increments of this size, a multiple of every page size.
    private static let incrementByteCount = 256 << 10

    package let byteCount: Int
    /// Gives the body priority for memory; nil if none was granted. See ``Responder/reserveUpload(_:bodyByteCount:)``.
    package internal(set) var reservation: (any Sendable)?
    private let share: InputBudget.Share
    /// Address space reserved for the whole body; only the first `capacity` bytes are backed by memory. Nil once the
    /// bytes are dropped.
    private var baseAddress: UnsafeMutableRawPointer?
    private var capacity = 0
    private var receivedByteCount = 0
    private var hasher = SHA256Hasher()

    /// - Parameter onEviction: Nil for a body with a reservation, which evicts others and cannot be evicted.
    init(byteCount: Int, budget: InputBudget, onEviction: (@Sendable () -> Void)?) {
        self.byteCount = byteCount
        share = InputBudget.Share(of: budget, priority: onEviction == nil ? .high : .low)
        share.onEviction = onEviction
        let reserved = mmap(nil, byteCount, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)
        baseAddress = reserved == MAP_FAILED ? nil : reserved
    }

    deinit { dropBytes() }

    var missingByteCount: Int { byteCount - receivedByteCount }
    var isComplete: Bool { receivedByteCount == byteCount }
    package var isDropped: Bool { baseAddress == nil }

    /// Appends the bytes that belong to the body. The caller wipes the source.
    ///
    /// - Returns: The number of bytes consumed.
    func append(_ bytes: UnsafeRawBufferPointer) -> Int {
        let chunk = UnsafeRawBufferPointer(rebasing: bytes.prefix(byteCount - receivedByteCount))
        hasher.update(chunk.bytes)
        if receivedByteCount + chunk.count > capacity { grow(toHold: receivedByteCount + chunk.count) }
        if let baseAddress {
            UnsafeMutableRawBufferPointer(start: baseAddress + receivedByteCount, count: chunk.count).copyMemory(
                from: chunk)
        }
        receivedByteCount += chunk.count
        return chunk.count
    }

    private func grow(toHold byteCountNeeded: Int) {
        guard let baseAddress else { return }
        let newCapacity = min((byteCountNeeded / Self.incrementByteCount + 1) * Self.incrementByteCount, byteCount)
        guard share.resize(to: newCapacity), mprotect(baseAddress, newCapacity, PROT_READ | PROT_WRITE) == 0 else {
            return dropBytes()
        }
        capacity = newCapacity
    }

    /// Finishes receiving. The body keeps its share of the budget for as long as it exists.
    ///
    /// - Returns: The body's SHA-256.
    func finish() -> Digest {
        if !share.pin() { dropBytes() }
        return hasher.finalize()
    }

    func dropIfEvicted() {
        if share.isEvicted { dropBytes() }
    }

    /// Calls `body` with the complete, mutable bytes, or an empty buffer if they were dropped.
    package func withBytes<Result, Failure: Error>(_ body: (UnsafeMutableRawBufferPointer) throws(Failure) -> Result)
        throws(Failure) -> Result
    {
        defer { withExtendedLifetime(self) {} }
        return try body(UnsafeMutableRawBufferPointer(start: baseAddress, count: isDropped ? 0 : byteCount))
    }

    /// Wipes the complete body's memory beyond the first `count` bytes, in whole increments, and returns it to the
    /// system.
    package func discard(after count: Int) {
        let keptByteCount = (count / Self.incrementByteCount + 1) * Self.incrementByteCount
        guard let baseAddress, keptByteCount < capacity else { return }
        wipe(UnsafeMutableRawBufferPointer(start: baseAddress + keptByteCount, count: capacity - keptByteCount))
        madvise(baseAddress + keptByteCount, capacity - keptByteCount, MADV_DONTNEED)
        capacity = keptByteCount
    }

    private func dropBytes() {
        guard let start = baseAddress.take() else { return }
        wipe(UnsafeMutableRawBufferPointer(start: start, count: min(receivedByteCount, capacity)))
        munmap(start, byteCount)
        share.release()
    }
}
