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
    private var current: (file: TrailFileHandle, room: Int, since: ContinuousClock.Instant)?
    private var frames: [UInt8] = []

    init(_ directory: TrailDirectory, after head: ChainHead) {
        self.directory = directory
        self.head = head
    }

    /// Returns once the records are on disk. Takes one sync, unless a file fills up.
    mutating func write(_ records: [UnsafeRawBufferPointer]) throws {
        var rest = records[...]
        if directory.wantsNewFile.exchange(false, ordering: .relaxed) { current = nil }
        while !rest.isEmpty {
            var (file, room, since) =
                try current.take() ?? (
                    directory.startFile(after: head), TrailDirectory.fileByteCount - FileContent.headerByteCount, .now
                )
            var next = head
            frames.removeAll(keepingCapacity: true)
            while let record = rest.first, frames.count + RecordFrame.overheadByteCount + record.count <= room {
                next = RecordFrame.write(rest.removeFirst(), after: next, directory.key, to: &frames)
            }
            try file.write(frames)
            try file.synchronize()
            head = next
            room -= frames.count
            if rest.isEmpty { current = (file, room, since) }
        }
    }

    /// Closes the current file if it is too old or was deleted, replaced or truncated.
    mutating func closeFileIfStale() {
        guard let (file, _, since) = current else { return }
        let status = file.status
        if .now - since > Self.fileAgeMax || status.st_nlink == 0 || status.st_size != TrailDirectory.fileByteCount {
            current = nil
        }
    }
}
