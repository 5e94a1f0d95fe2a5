internal import Crypto

/// The bytes of a connection that wait for the rest of their request. Every byte is zeroed before its memory is given back.
///
/// Growing copies to new memory and wipes the old, which `realloc` would not. No memory is held while nothing waits.
struct InputBuffer: ~Copyable {
    /// Smallest memory taken, in bytes: a usual signed request of this API.
    private static let capacityMin = 2_048
    /// Most memory taken for bytes that are only announced, in bytes. Beyond, memory doubles as bytes arrive.
    private static let announcedCapacityMax = 16_384

    let share: InputBudget.Share
    private var storage = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    private var start = 0
    private var end = 0

    init(budget: InputBudget) { share = InputBudget.Share(of: budget) }

    deinit { Self.release(storage) }

    var isEmpty: Bool { start == end }
    /// Size of the memory held, in bytes.
    var capacity: Int { storage.count }

    /// The waiting bytes. The pointer is valid until the next call that changes the buffer.
    var bytes: UnsafeMutableRawBufferPointer { UnsafeMutableRawBufferPointer(rebasing: storage[start..<end]) }

    /// Appends a copy of `added`; the caller wipes the original.
    ///
    /// - Parameter expected: How many bytes the first waiting request will have in all, if that is known.
    /// - Returns: False when the budget does not allow it; nothing is appended then.
    mutating func append(_ added: UnsafeRawBufferPointer, expected: Int? = nil) -> Bool {
        guard !added.isEmpty else { return true }
        if end + added.count > storage.count {
            let needed = end - start + added.count
            let announced = min(expected ?? 0, Self.announcedCapacityMax)
            // Twice as much each time, but not beyond the end of a request that is known.
            let ahead = min(2 * (end - start), max(expected ?? .max, needed))
            guard grow(to: max(needed, announced, ahead, Self.capacityMin)) else { return false }
        }
        UnsafeMutableRawBufferPointer(rebasing: storage[end...]).copyMemory(from: added)
        end += added.count
        return true
    }

    private mutating func grow(to capacity: Int) -> Bool {
        guard share.resize(to: capacity) else { return false }
        let grown = UnsafeMutableRawBufferPointer.allocate(byteCount: capacity, alignment: 16)
        grown.copyMemory(from: UnsafeRawBufferPointer(rebasing: storage[start..<end]))
        Self.release(storage)
        storage = grown
        end -= start
        start = 0
        return true
    }

    /// Drops the first `count` bytes.
    mutating func consume(_ count: Int) {
        precondition(count <= end - start, "only waiting bytes are consumed")
        start += count
        if start == end { removeAll() } else if count > 0 { share.resetAge() }
    }

    /// Drops and wipes everything.
    mutating func removeAll() {
        share.release()
        Self.release(storage)
        storage = UnsafeMutableRawBufferPointer(start: nil, count: 0)
        (start, end) = (0, 0)
    }

    private static func release(_ storage: UnsafeMutableRawBufferPointer) {
        wipe(storage)
        storage.deallocate()
    }
}
