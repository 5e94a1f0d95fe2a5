internal import Crypto

/// A queue for output that may be part of a value. It wipes what it removes.
struct HeldBytes {
    private var chunks: ArraySlice<SecretBytes> = []
    /// How much of the first chunk has been removed.
    private var offset = 0
    /// The position of the first byte in the stream.
    private(set) var start = 0
    private(set) var end = 0

    var count: Int { end - start }

    mutating func append(_ chunk: UnsafeRawBufferPointer) {
        guard !chunk.isEmpty else { return }
        chunks.append(SecretBytes(copying: chunk))
        end += chunk.count
    }

    /// Passes the bytes before `position` to `receive`, and removes them.
    mutating func remove(upTo position: Int, _ receive: (UnsafeRawBufferPointer) -> Void = { _ in }) {
        while start < position, let chunk = chunks.first {
            let count = min(position - start, chunk.count - offset)
            chunk.withUnsafeBytes { receive(UnsafeRawBufferPointer(rebasing: $0[offset..<offset + count])) }
            start += count
            offset += count
            guard offset == chunk.count else { return }
            // A slice keeps its removed elements alive.
            chunks[chunks.startIndex] = Self.empty
            chunks.removeFirst()
            offset = 0
        }
    }

    func allSatisfy(_ test: (UInt8) -> Bool) -> Bool {
        chunks.enumerated().allSatisfy { index, chunk in
            chunk.withUnsafeBytes { $0.dropFirst(index == 0 ? offset : 0).allSatisfy(test) }
        }
    }

    private static let empty = SecretBytes(count: 0) { _ in }
}
