internal import Glibc
internal import Logging
internal import Raft
internal import State
internal import Threads

/// The snapshot images of a node: those that it made for others, and the one that it fetches.
///
/// A thread of its own reads and writes the files; what comes of it goes back as inputs for the core and messages for peers. Safe from any
/// thread, and used from the driver's.
final class SnapshotDepot: Sendable {
    /// What the thread has to say.
    enum News: Sendable {
        case input(Input)
        case message(Message)
    }

    private let directory: String
    private let queue: WorkQueue<SnapshotAction>
    private let thread: WorkerThread

    /// - Parameters:
    ///   - directory: It exists. Images of earlier lives in it are removed.
    ///   - founding: In force before the first entry that changes it.
    ///   - report: Called on the thread; must not block.
    init(
        directory: String, store: StateStore, id: NodeID, founding: Membership, hashes: StateHashes, logger: Logger,
        report: @escaping @Sendable (News) -> Void
    ) {
        self.directory = directory
        let queue = WorkQueue<SnapshotAction>(countMax: .max, byteCountMax: .max)
        self.queue = queue
        thread = WorkerThread("snapshots") {
            var desk = SnapshotDesk(directory: directory, store: store, id: id, founding: founding, hashes: hashes, logger: logger, report: report)
            desk.clean()
            while true {
                let (actions, isClosed) = queue.takeAll()
                for action in actions { desk.perform(action) }
                if isClosed { return }
            }
        }
    }

    /// Everything but ``SnapshotAction/install(_:after:)``, which is the apply thread's. After ``close()`` nothing.
    func perform(_ action: SnapshotAction) { try? queue.add(action) }

    /// Where the complete image lies that is to be installed.
    func stagedPath(of image: SnapshotImage) -> String { Self.stagedPath(of: image, in: directory) }

    static func stagedPath(of image: SnapshotImage, in directory: String) -> String { "\(directory)/\(name(of: image)).staged" }
    static func madePath(of image: SnapshotImage, in directory: String) -> String { "\(directory)/\(name(of: image)).image" }

    private static func name(of image: SnapshotImage) -> String { "\(image.last.term)-\(image.last.index)-\(image.fingerprint)" }

    /// Reads a part of an image. Nil if the file cannot be read there.
    static func chunk(of path: String, from offset: Int64, byteCount: Int) -> (bytes: [UInt8], isLast: Bool)? {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { Glibc.close(file) }
        var status = stat()
        guard fstat(file, &status) == 0 else { return nil }
        let bytes = [UInt8](unsafeUninitializedCapacity: byteCount) { buffer, count in
            count = max(pread(file, buffer.baseAddress, byteCount, off_t(offset)), 0)
        }
        return bytes.isEmpty ? nil : (bytes, Int(offset) + bytes.count == status.st_size)
    }

    /// Ends the thread, and what it was asked before.
    func close() {
        queue.close()
        thread.join()
    }
}
