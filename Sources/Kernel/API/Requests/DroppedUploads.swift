internal import Crypto
internal import Synchronization

/// Remembers the body hashes of recent signed ``Upload``s that were dropped for lack of memory. Thread-safe.
///
/// A signature covers the body's hash, which clients do not send. A retry has the same body, however, so its signature
/// can be verified as soon as its headers arrive. If its caller gets an ``AdmissionControl`` slot, the retry then takes
/// memory from uploads that are not yet authenticated.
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

    func hashes(ofByteCount byteCount: Int) -> [Digest] {
        bodies.withLock { $0.filter { $0.byteCount == byteCount }.map(\.hash) }
    }
}

extension APIError {
    static let noMemoryForUpload = APIError(
        .serviceUnavailable, "The server is busy with other uploads. Send the same request again: it has priority.")
}
