package import NIOCore
internal import Threads

/// Keeps each thread's used buffers for reuse. A request needs five, and each new one costs two allocations.
///
/// A buffer is handed out only when nothing else refers to its storage, so it may be recycled while a channel still
/// holds it. The pool never holds plaintext. Thread-safe.
enum RecycledBuffers {
    static let capacityMax = 4_096
    /// The limit for each capacity. It fits the responses of two audit batches, and bounds a thread's pool to 512 KiB.
    static let countMax = 64
    /// Indexed by ``sizeClass(of:)``, with the newest buffer last.
    static let buffers = PerThread([[ByteBuffer]](repeating: [], count: sizeClass(of: capacityMax) + 1))

    /// The exponent of the power of two to which NIO rounds a capacity up.
    static func sizeClass(of capacity: Int) -> Int { Int.bitWidth - (capacity - 1).leadingZeroBitCount }

    static func takeUnshared(from buffers: inout [ByteBuffer]) -> ByteBuffer? {
        for index in buffers.indices.reversed() where buffers[index].modifyIfUniquelyOwned({ $0.clear() }) != nil {
            return buffers.remove(at: index)
        }
        return nil
    }
}

extension ByteBufferAllocator {
    /// Like `buffer(capacity:)`, but prefers a buffer that this thread has recycled.
    package func pooledBuffer(capacity: Int) -> ByteBuffer {
        guard 1...RecycledBuffers.capacityMax ~= capacity else { return buffer(capacity: capacity) }
        let sizeClass = RecycledBuffers.sizeClass(of: capacity)
        return RecycledBuffers.buffers.withLocal { RecycledBuffers.takeUnshared(from: &$0[sizeClass]) }
            ?? buffer(capacity: capacity)
    }
}

extension ByteBuffer {
    /// Offers the storage to this thread's pool. It must be wiped, or hold only ciphertext.
    package func recycle() {
        guard storageCapacity <= RecycledBuffers.capacityMax, storageCapacity.nonzeroBitCount == 1 else { return }
        let sizeClass = RecycledBuffers.sizeClass(of: storageCapacity)
        RecycledBuffers.buffers.withLocal { buffers in
            // Drops the oldest, so that buffers which stay shared cannot fill the pool for good.
            if buffers[sizeClass].count == RecycledBuffers.countMax { buffers[sizeClass].removeFirst() }
            buffers[sizeClass].append(self)
        }
    }
}
