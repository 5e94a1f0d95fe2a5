internal import AuditRecords
internal import Glibc
internal import Synchronization

/// Appends records to the newest file. A file is never written again after a stop or a failure, so nothing is repaired
/// in place.
struct ChainWriter {
    private static let fileAgeMax = Duration.seconds(86_400)

    private let directory: TrailDirectory
    /// The head of the records that are on disk.
    private(set) var head: ChainHead
    private var openFile: (file: TrailFileHandle, room: Int, since: ContinuousClock.Instant)?
    private var frames: [UInt8] = []

    init(_ directory: TrailDirectory, after head: ChainHead) {
        self.directory = directory
        self.head = head
    }

    /// Returns once the records are on disk. Takes one sync, unless a file fills up.
    mutating func write(_ records: [UnsafeRawBufferPointer]) throws {
        var remainingRecords = records[...]
        if directory.wantsNewFile.exchange(false, ordering: .relaxed) { openFile = nil }
        while !remainingRecords.isEmpty {
            var (file, freeByteCount, openedAt) =
                try openFile.take() ?? (
                    directory.startFile(after: head), TrailDirectory.fileByteCount - FileContent.headerByteCount, .now
                )
            var newHead = head
            frames.removeAll(keepingCapacity: true)
            while let record = remainingRecords.first,
                frames.count + RecordFrame.overheadByteCount + record.count <= freeByteCount
            {
                newHead = RecordFrame.write(remainingRecords.removeFirst(), after: newHead, directory.key, to: &frames)
            }
            try file.write(frames)
            try file.synchronize()
            head = newHead
            freeByteCount -= frames.count
            if remainingRecords.isEmpty { openFile = (file, freeByteCount, openedAt) }
        }
    }

    /// Closes the current file if it is too old or was deleted, replaced or truncated.
    mutating func closeFileIfStale() {
        guard let (file, _, openedAt) = openFile else { return }
        let status = file.status
        if .now - openedAt > Self.fileAgeMax || status.st_nlink == 0 || status.st_size != TrailDirectory.fileByteCount {
            openFile = nil
        }
    }
}
