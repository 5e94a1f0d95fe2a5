internal import AuditRecords
internal import Synchronization

/// Compression and retention of trail copies. These calls block on disk I/O; use them from one thread at a time.
extension TrailCopies {
    /// Maximum time a file stays open. Matches the original's limit, and also applies when the source node is gone.
    private static let fileAgeMax = Duration.seconds(86_400)

    /// Compresses closed files for about a second; the next call continues.
    ///
    /// - Parameter time: The current time, from a trusted clock.
    /// - Returns: Whether any copy has had new files since the last call.
    package func compressClosedFiles(at time: Int64, isGone: (UInt64) -> Bool) throws -> Bool {
        var hasNewFiles = false
        let deadline = ContinuousClock.now + .seconds(1)
        for copy in all {
            let hasEnded = copy.chain.branch != nil || isGone(copy.chain.node)
            let needsCompression = copy.state.withLock { state in
                state.needsCompression || state.openFile.map { hasEnded || .now - $0.since > Self.fileAgeMax } == true
            }
            guard needsCompression else { continue }
            hasNewFiles = true
            try copy.filesLock.withLock { _ in
                let open = copy.state.withLock { state in
                    if let open = state.openFile, hasEnded || .now - open.since > Self.fileAgeMax {
                        state.openFile = nil
                    }
                    return state.openFile?.first
                }
                for file in try copy.reader.files()
                where file.firstRecord != open && copy.directory.compressedByteCount(of: file) == nil {
                    guard .now < deadline else { return }
                    try copy.directory.compressFile(file, at: time)
                }
                copy.state.withLock { $0.needsCompression = false }
            }
        }
        return hasNewFiles
    }

    /// Deletes expired files. Then, while the total size exceeds the limit, deletes the oldest file of the largest
    /// copy, so that a busy node evicts its own records before those of other nodes.
    ///
    /// - Parameter expiryTime: Files compressed before this time have expired.
    /// - Parameter willDelete: Called with the range and the reason before a chain's records are deleted.
    /// - Returns: The total size in bytes of the remaining compressed files.
    package func prune(
        toByteCount limit: Int, expiryTime: Int64, willDelete: (ChainID, ClosedRange<UInt64>, String) -> Void
    )
        throws -> Int
    {
        var plans = try all.map { try PrunePlan($0, isExact: false) }
        var total: Int { plans.reduce(0) { $0 + $1.byteCount } }
        // Recount with authenticated sizes, so that padding a file cannot cause records to be deleted.
        if total > limit { plans = try plans.map { try PrunePlan($0.copy, isExact: true) } }
        for index in plans.indices {
            while let file = plans[index].nextDeletable,
                try plans[index].copy.directory.summary(of: file)?.compressedAt ?? .max < expiryTime
            {
                plans[index].markOldestForDeletion(for: "age")
            }
        }
        while total > limit,
            let index = plans.indices.filter({ plans[$0].nextDeletable != nil }).max(by: {
                plans[$0].byteCount < plans[$1].byteCount
            })
        {
            plans[index].markOldestForDeletion(for: "size")
        }
        for plan in plans { try plan.delete(willDelete) }
        return total
    }
}

/// The files of one copy, and which of them are to be deleted.
private struct PrunePlan {
    let copy: TrailCopy
    private(set) var byteCount: Int
    private let head: ChainHead
    /// The remaining files, oldest first. The size is nil if a file is not compressed yet.
    private var files: ArraySlice<(file: TrailFile, byteCount: Int?)>
    private var filesToDelete: [TrailFile] = []
    private var reason = ""

    init(_ copy: TrailCopy, isExact: Bool) throws {
        let reader = copy.reader
        let directory = copy.directory
        // Includes files before the metadata's first record, which a crash may have left.
        files = try directory.files(through: reader.head.count).map { file in
            (
                file,
                try directory.compressedByteCount(of: file).map {
                    isExact ? try directory.summary(of: file)?.fileByteCount ?? 0 : $0
                }
            )
        }[...]
        self.copy = copy
        head = reader.head
        byteCount = files.reduce(0) { $0 + ($1.byteCount ?? 0) }
    }

    /// The oldest remaining file, if it may be deleted.
    var nextDeletable: TrailFile? { files.first.flatMap { $0.byteCount == nil ? nil : $0.file } }

    mutating func markOldestForDeletion(for reason: String) {
        let (file, count) = files.removeFirst()
        filesToDelete.append(file)
        byteCount = byteCount - (count ?? 0)
        self.reason = reason
    }

    func delete(_ willDelete: (ChainID, ClosedRange<UInt64>, String) -> Void) throws {
        guard let first = filesToDelete.first?.firstRecord, let last = filesToDelete.last?.lastRecord, first <= last
        else { return }
        try copy.filesLock.withLock { _ in
            // The copy may have branched meanwhile.
            guard try copy.reader.head(at: head.count) == head else { return }
            willDelete(copy.chain, first...last, reason)
            // If the disk is too full to write the metadata first, deletes the files and then writes it again.
            let isMetadataSaved = (try? copy.updateMetadata { $0.firstRecord = max($0.firstRecord, last + 1) }) != nil
            try filesToDelete.forEach(copy.directory.remove)
            if !isMetadataSaved { try copy.updateMetadata { $0.firstRecord = max($0.firstRecord, last + 1) } }
        }
    }
}
