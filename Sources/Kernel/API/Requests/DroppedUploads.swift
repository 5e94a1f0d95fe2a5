internal import Crypto
internal import Synchronization

/// The hashes of the last ``Upload``s that were signed and found no memory. Safe from any thread.
///
/// A signature covers the hash of the body, which clients do not send. But a retry has the same body, so its signature can be checked as soon as
/// its head is there. If its caller gets a turn, it then takes its memory from uploads that have proved nothing.
final class DroppedUploads: Sendable {
    private static let countMax = 64

    private let bodies = Mutex<[(hash: Digest, byteCount: Int)]>([])

    func add(_ hash: Digest, byteCount: Int) {
        bodies.withLock { bodies in
            bodies.removeAll { $0.hash == hash }
            if bodies.count == Self.countMax { bodies.removeFirst() }
            bodies.append((hash, byteCount))
        }
    }

    func hashes(ofByteCount byteCount: Int) -> [Digest] { bodies.withLock { $0.filter { $0.byteCount == byteCount }.map(\.hash) } }
}

extension APIError {
    static let noMemoryForUpload = APIError(
        .serviceUnavailable, "The server is busy with other uploads. Send the same request again: it has priority.")
}
