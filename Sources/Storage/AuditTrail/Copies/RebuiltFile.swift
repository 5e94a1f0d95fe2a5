package import AuditRecords
internal import Crypto
internal import Files
internal import Synchronization

/// A file of audit records that a repair assembles from whichever nodes have them. Each record's keyed hash is
/// recomputed.
package struct RebuiltFile: Sendable {
    package enum Outcome {
        case added
        case full
        /// The record's hash does not chain from the preceding records.
        case hashMismatch
    }

    package let firstRecord: UInt64
    package private(set) var head: ChainHead
    fileprivate var bytes: [UInt8]
    fileprivate let directory: TrailDirectory

    package init(of chain: ChainReader, after start: ChainHead) {
        firstRecord = start.count + 1
        head = start
        bytes = FileContent.header(after: start)
        directory = chain.directory
    }

    package mutating func add(_ entry: AuditEntry) -> Outcome {
        var record = [UInt8]()
        var frame = [UInt8]()
        entry.record.write(to: &record)
        let newHead = record.withUnsafeBytes {
            RecordFrame.write($0.part(from: 4), after: head, directory.key, to: &frame)
        }
        guard newHead == entry.head else { return .hashMismatch }
        guard bytes.count + frame.count <= TrailDirectory.fileByteCount else { return .full }
        bytes += frame
        head = newHead
        return .added
    }

    /// Replaces the file that starts with the same record. Housekeeping compresses it later.
    ///
    /// - Returns: The name under which the replaced file is kept.
    fileprivate func install() throws -> String? {
        try directory.rewriteLock.withLock { _ in
            _ = try DurableFile.makeDirectory(directory.path)
            let evidenceName = try directory.keepAsEvidence(firstRecord)
            try directory.put(bytes, as: "records", first: firstRecord)
            return evidenceName
        }
    }
}

extension ChainReader {
    /// Returns the records to rewrite for a finding of a verification: from the start of its file up to the next
    /// existing file.
    ///
    /// - Returns: The range, and whether it extends into the newest file; nil if the chain ends before the finding.
    package func recordsToRewrite(of finding: Verification.Finding) throws -> (
        records: ClosedRange<UInt64>, isNewest: Bool
    )? {
        guard (1...max(1, head.count)).contains(finding.record), head.count > 0 else { return nil }
        let files = try files()
        let containingFile = files.last { $0.firstRecord <= finding.record }
        let nextFile = files.first { $0.firstRecord > finding.record }
        // A missing file would appear to be part of the previous file, which is intact and need not be rewritten.
        let isMissing = finding.file.flatMap { UInt64($0.prefix(16)) } == finding.record
        return (
            (isMissing ? finding.record : containingFile?.firstRecord ?? finding.record)...(nextFile.map {
                $0.firstRecord - 1
            }
                ?? head.count), nextFile == nil
        )
    }
}

extension Trail {
    /// Makes the next record start a new file.
    package func closeNewestFile() { directory.wantsNewFile.store(true, ordering: .relaxed) }

    /// Replaces a damaged file, which must not be the newest. Returns the name under which the damaged file is kept.
    package func install(_ file: RebuiltFile) throws -> String? {
        try deletionLock.withLock { _ in try file.install() }
    }
}

extension TrailCopy {
    /// Makes the next batch start a new file.
    package func closeNewestFile() {
        filesLock.withLock { _ in
            state.withLock {
                $0.openFile = nil
                $0.needsCompression = true
            }
        }
    }

    /// Replaces a damaged file, which must not be the open one. Returns the name under which the damaged file is kept.
    package func install(_ file: RebuiltFile) throws -> String? {
        try filesLock.withLock { _ in
            defer { state.withLock { $0.needsCompression = true } }
            return try file.install()
        }
    }

    /// Records that an operator accepts the loss of the records from `record` on, so that verification no longer
    /// reports damage that starts there.
    package func accept(lossAt record: UInt64) throws {
        try filesLock.withLock { _ in
            try updateMetadata { metadata in
                metadata.acceptedLossStarts =
                    metadata.acceptedLossStarts.filter { $0 != record && $0 >= metadata.firstRecord } + [record]
            }
        }
    }
}
