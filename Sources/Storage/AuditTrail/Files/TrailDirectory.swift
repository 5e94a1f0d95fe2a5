internal import AuditRecords
internal import ByteCodec
internal import Crypto
internal import Files
internal import FoundationEssentials
internal import Glibc
internal import Synchronization

/// A trail file, identified by its range of record numbers. It ends where the next file starts; any records beyond that
/// were never acknowledged.
struct TrailFile {
    let firstRecord: UInt64
    let lastRecord: UInt64
}

/// The files of one node's trail. `N.records` starts with record N. After it is closed, it is compressed to `N.packed`:
/// `compression format (16) | length (4) | summary | compressed records`. `spare-N` is preallocated space.
/// `in-use` is the recovery marker of ``EarlyAnswers``.
///
/// Thread-safe. Methods block on disk I/O.
final class TrailDirectory: Sendable {
    /// The size of a record file, which is also how much a search decompresses at a time.
    static let fileByteCount = 4 << 20
    static let fileExtensions = ["records", "packed"]
    private static let spareCount = 4

    let path: String
    let key: HMACKey
    /// Held while listing the directory; a listing could otherwise miss both names of a file that is being compressed.
    let removalLock = Mutex(())
    /// Held while a closed file is rewritten, so that compression cannot restore content that a repair has just
    /// replaced.
    let rewriteLock = Mutex(())
    /// Set to make the next record start a new file.
    let wantsNewFile = Atomic(false)

    init(path: String, key: HMACKey) {
        self.path = path
        self.key = key
    }

    func name(_ first: UInt64, _ fileExtension: String) -> String {
        "\(("0000000000000000" + String(first)).suffix(16)).\(fileExtension)"
    }
    func path(_ first: UInt64, _ fileExtension: String) -> String { "\(path)/\(name(first, fileExtension))" }
    private var sparePaths: [String] { (1...Self.spareCount).map { "\(path)/spare-\($0)" } }

    func fileNames() throws -> [String] {
        guard access(path, F_OK) == 0 || errno != ENOENT else { return [] }
        return try removalLock.withLock { _ in try FileManager.default.contentsOfDirectory(atPath: path) }
    }

    // MARK: Reading

    /// Lists the files, oldest first.
    ///
    /// - Parameter count: The record number at which the last file ends. That file may still be empty.
    func files(through count: UInt64) throws -> [TrailFile] {
        let numbers = try fileNames().filter { [".records", ".packed"].contains($0.dropFirst(16)) }.compactMap {
            UInt64($0.prefix(16))
        }
        let firstRecords = Set(numbers).filter { $0 > 0 && $0 - 1 <= count }.sorted()
        return zip(firstRecords, firstRecords.dropFirst().map { $0 - 1 } + [count]).map {
            TrailFile(firstRecord: $0, lastRecord: $1)
        }
    }

    /// The name of the file that ``content(of:)`` reads.
    func name(of file: TrailFile) -> String {
        name(file.firstRecord, access(path(file.firstRecord, "records"), F_OK) == 0 ? "records" : "packed")
    }

    /// Returns the readable part of a damaged file, and no bytes for a missing one.
    func content(of file: TrailFile) throws -> FileContent {
        if let plain = try TrailFileHandle(path(file.firstRecord, "records")) {
            return FileContent(file: file, bytes: try plain.read(Self.fileByteCount))
        }
        guard let (compression, _, handle) = try openCompressed(file) else { return FileContent(file: file, bytes: []) }
        let compressed = try handle.read(min(handle.status.st_size, 2 * Self.fileByteCount))
        return FileContent(file: file, bytes: compression.decompress(compressed, byteCountMax: Self.fileByteCount))
    }

    /// Returns nil unless the file is compressed and its summary is authentic.
    func summary(of file: TrailFile) throws -> FileSummary? {
        try openCompressed(file).flatMap { FileSummary(decoding: $0.summary, for: file, key) }
    }

    private func openCompressed(_ file: TrailFile) throws -> (
        packing: TrailCompression, summary: [UInt8], rest: TrailFileHandle
    )? {
        guard let handle = try TrailFileHandle(path(file.firstRecord, "packed")), case let header = try handle.read(20),
            header.count == 20,
            let packing = TrailCompression(rawValue: String(decoding: header.prefix(16), as: UTF8.self))
        else { return nil }
        return (
            packing,
            try handle.read(min(header.withUnsafeBytes { Int($0.number(at: 16) as UInt32) }, Self.fileByteCount)),
            handle
        )
    }

    /// The compressed file's size, or nil if the file is not compressed yet.
    func compressedByteCount(of file: TrailFile) -> Int? {
        var status = stat()
        return access(path(file.firstRecord, "records"), F_OK) != 0
            && stat(path(file.firstRecord, "packed"), &status) == 0
            ? status.st_size : nil
    }

    /// The total size of the uncompressed and spare files.
    func uncompressedByteCount() throws -> Int {
        try fileNames().filter { !$0.hasSuffix(".packed") }.reduce(0) { total, name in
            var status = stat()
            return total
                + (stat("\(path)/\(name)", &status) == 0 && status.st_mode & S_IFMT == S_IFREG ? status.st_size : 0)
        }
    }

    // MARK: Writing

    /// Finds the end of the chain. Bytes torn by a crash stay in place, after the logical end of their file.
    ///
    /// - Parameter anchoredCount: The number of records known to have been on disk; none of these can be torn.
    /// - Returns: The head, and the first damaged record before it in the newest file.
    func recover(anchoredCount: UInt64) throws -> (head: ChainHead, damaged: UInt64?) {
        for name in try fileNames() where DurableFile.targetName(ofTemporary: name) != nil { unlink("\(path)/\(name)") }
        guard let last = try files(through: .max).last else { return (.empty, nil) }
        try TrailFileHandle(path(last.firstRecord, "records"))?.synchronize()
        return try content(of: last).recoverHead(anchoredCount: anchoredCount, key)
    }

    /// Creates any missing spare files. They are filled with zeros, so that syncing a record never has to allocate
    /// blocks.
    func preallocateSpares() throws {
        for spare in [reservedSparePath] + sparePaths where access(spare, F_OK) != 0 { try createZeroFilledFile(spare) }
    }

    /// Reserved for the audit record of a deletion. Without it, a disk filled by the trail would stay full.
    private var reservedSparePath: String { "\(path)/spare-last" }

    func releaseReservedSpare() -> Bool { rename(reservedSparePath, sparePaths[0]) == 0 }

    private func createZeroFilledFile(_ name: String) throws {
        _ = try DurableFile.makeDirectory(path)
        let file = try DurableFile(path: name)
        let zeros = [UInt8](repeating: 0, count: 16 << 10)
        for _ in 0..<(Self.fileByteCount / zeros.count) { try file.write(zeros.span.bytes) }
        try file.publish()
    }

    /// Creates the file for the records after `head`. Call from one thread only.
    func startFile(after head: ChainHead) throws -> TrailFileHandle {
        let stagingPath = "\(path)/next"
        let first = head.count + 1
        if access(stagingPath, F_OK) != 0, !sparePaths.contains(where: { rename($0, stagingPath) == 0 }) {
            try createZeroFilledFile(stagingPath)
        }
        guard let file = try TrailFileHandle(stagingPath, forWriting: true) else {
            throw FileFailure(operation: .open, path: stagingPath, errno: ENOENT)
        }
        try file.write(FileContent.header(after: head))
        try file.synchronize()
        // An existing file with this number has no intact record, but may be evidence.
        _ = try? keepAsEvidence(first)
        for fileExtension in Self.fileExtensions { unlink(path(first, fileExtension)) }
        try DurableFile.rename(stagingPath, to: path(first, "records"))
        return file
    }

    /// Compresses a closed file unchanged, including any damage.
    func compressFile(_ file: TrailFile, at time: Int64) throws {
        try rewriteLock.withLock { _ in try compressLocked(file, at: time) }
    }

    private func compressLocked(_ file: TrailFile, at time: Int64) throws {
        let content = try content(of: file)
        guard
            let compressed = content.bytes.withUnsafeBytes({
                TrailCompression.compress($0.part(0, content.usedByteCount))
            })
        else {
            throw FileFailure(operation: .write, path: path(file.firstRecord, "packed"), errno: ENOMEM)
        }
        var bytes = Array(TrailCompression.zstd.rawValue.utf8)
        bytes.write(
            field: FileSummary(of: content, compressedByteCount: Int64(compressed.count), at: time, key).encode(
                for: file, key),
            length: .uint32)
        bytes += compressed
        try put(bytes, as: "packed", first: file.firstRecord)
    }

    /// Writes a whole file, replacing the one that starts with record `firstRecord`.
    func put(_ bytes: [UInt8], as fileExtension: String, first: UInt64) throws {
        try DurableFile.write(bytes.span.bytes, to: path(first, fileExtension))
        for other in Self.fileExtensions where other != fileExtension {
            _ = removalLock.withLock { _ in unlink(path(first, other)) }
        }
    }

    /// Hard-links the file that starts with record `firstRecord` as `*.damaged`, then `*.2.damaged` and so on.
    ///
    /// - Returns: The new name, or nil if there is no such file.
    @discardableResult
    func keepAsEvidence(_ first: UInt64) throws -> String? {
        guard let fileExtension = Self.fileExtensions.first(where: { access(path(first, $0), F_OK) == 0 }) else {
            return nil
        }
        var suffixNumber = 1
        while link(path(first, fileExtension), path(first, Self.evidenceExtension(fileExtension, suffixNumber))) != 0 {
            guard errno == EEXIST else {
                throw FileFailure(
                    operation: .write, path: path(first, Self.evidenceExtension(fileExtension, suffixNumber)),
                    errno: errno)
            }
            suffixNumber += 1
        }
        return name(first, Self.evidenceExtension(fileExtension, suffixNumber))
    }

    private static func evidenceExtension(_ fileExtension: String, _ suffixNumber: Int) -> String {
        suffixNumber == 1 ? "\(fileExtension).damaged" : "\(fileExtension).\(suffixNumber).damaged"
    }

    func remove(_ file: TrailFile) throws {
        for fileExtension in Self.fileExtensions {
            var suffixNumber = 1
            while unlink(path(file.firstRecord, Self.evidenceExtension(fileExtension, suffixNumber))) == 0 {
                suffixNumber += 1
            }
        }
        try DurableFile.remove(path(file.firstRecord, "packed"))
    }
}
