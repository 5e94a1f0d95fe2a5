import NIOCore
import Testing
import Threads

@testable import BufferPool

@Suite struct BufferPoolTests {
    private let allocator = ByteBufferAllocator()

    @Test func `storage is handed out only after its last user has released it`() {
        var held: ByteBuffer? = ByteBuffer(string: "in the channel")
        var pool = [held?.getSlice(at: 3, length: 3) ?? ByteBuffer()]
        let whileHeld = RecycledBuffers.takeUnshared(from: &pool)
        #expect(whileHeld == nil && held == ByteBuffer(string: "in the channel"))
        held = nil
        let reused = RecycledBuffers.takeUnshared(from: &pool)
        #expect(reused?.readableBytes == 0 && reused?.writableBytes == 16 && pool.isEmpty)
    }

    @Test func `a pooled buffer is empty, and as large as a new one`() {
        for capacity in 0...RecycledBuffers.capacityMax + 1 {
            var buffer = allocator.pooledBuffer(capacity: capacity)
            #expect(buffer.writerIndex == 0 && buffer.capacity == allocator.buffer(capacity: capacity).capacity)
            buffer.writeRepeatingByte(0, count: capacity)
            buffer.recycle()
        }
    }

    @Test func `the pool is bounded`() {
        for _ in 0..<3 * RecycledBuffers.countMax { allocator.buffer(capacity: 8).recycle() }
        #expect(
            RecycledBuffers.buffers.withLocal { $0[RecycledBuffers.sizeClass(of: 8)].count } <= RecycledBuffers.countMax
        )
    }

    @Test func `a TLS connection leaves no plaintext in the pool`() throws {
        let pair = try EmbeddedPair.open()
        let secret = Array("a value that must not stay in the pool".utf8)
        pair.server.send(secret)
        try pair.exchange()
        let pooled = RecycledBuffers.buffers.withLocal { Array($0.joined()) }
        #expect(!pooled.isEmpty && !pooled.contains { $0.readableBytesView.contains(secret) })
    }
}
