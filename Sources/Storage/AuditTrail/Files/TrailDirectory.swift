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
    let first: UInt64
    let last: UInt64
}

/// The files of one node's trail. `N.records` starts with record N, and becomes `N.packed` after it is closed: `name of
/// the packing (16) | length (4) | summary | compressed stream`. `spare-N` is preallocated space.
///
/// Thread-safe. Methods block on disk I/O.
final class TrailDirectory: Sendable {
    /// The size of a record file, which is also how much a search decompresses at a time.
    static let fileByteCount = 4 << 20
    static let fileExtensions = ["records", "packed"]
    private static let spareCount = 4

    let path: String
    let key: HMACKey
    /// Held while listing the directory; a listing could otherwise miss both names of a file that is being packed.
    let removalLock = Mutex(())
    /// Held while a closed file is rewritten, so that packing cannot restore content that a repair has just replaced.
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
    private var spares: [String] { (1...Self.spareCount).map { "\(path)/spare-\($0)" } }

    func names() throws -> [String] {
        guard access(path, F_OK) == 0 || errno != ENOENT else { return [] }
        return try removalLock.withLock { _ in try FileManager.default.contentsOfDirectory(atPath: path) }
    }

    // MARK: Reading

    /// Lists the files, oldest first.
    ///
    /// - Parameter count: The record number at which the last file ends. That file may still be empty.
    func files(through count: UInt64) throws -> [TrailFile] {
        let numbers = try names().filter { [".records", ".packed"].contains($0.dropFirst(16)) }.compactMap {
            UInt64($0.prefix(16))
        }
        let firsts = Set(numbers).filter { $0 > 0 && $0 - 1 <= count }.sorted()
        return zip(firsts, firsts.dropFirst().map { $0 - 1 } + [count]).map { TrailFile(first: $0, last: $1) }
    }

    /// The name of the file that ``content(of:)`` reads.
    func name(of file: TrailFile) -> String {
        name(file.first, access(path(file.first, "records"), F_OK) == 0 ? "records" : "packed")
    }

    /// Returns the readable part of a damaged file, and no bytes for a missing one.
    func content(of file: TrailFile) throws -> FileContent {
        if let plain = try TrailFileHandle(path(file.first, "records")) {
            return FileContent(file: file, bytes: try plain.read(Self.fileByteCount))
        }
        guard let (packing, _, rest) = try openPacked(file) else { return FileContent(file: file, bytes: []) }
        let stream = try rest.read(min(rest.status.st_size, 2 * Self.fileByteCount))
        return FileContent(file: file, bytes: packing.unpack(stream, byteCountMax: Self.fileByteCount))
    }

    /// Returns nil unless the file is packed and its summary is authentic.
    func summary(of file: TrailFile) throws -> FileSummary? {
        try openPacked(file).flatMap { FileSummary(decoding: $0.summary, for: file, key) }
    }

    private func openPacked(_ file: TrailFile) throws -> (packing: Packing, summary: [UInt8], rest: TrailFileHandle)? {
        guard let packed = try TrailFileHandle(path(file.first, "packed")), case let head = try packed.read(20),
            head.count == 20,
            let packing = Packing(rawValue: String(decoding: head.prefix(16), as: UTF8.self))
        else { return nil }
        return (
            packing,
            try packed.read(min(head.withUnsafeBytes { Int($0.number(at: 16) as UInt32) }, Self.fileByteCount)), packed
        )
    }

    /// The compressed file's size, or nil if the file is not packed yet.
    func packedByteCount(of file: TrailFile) -> Int? {
        var status = stat()
        return access(path(file.first, "records"), F_OK) != 0 && stat(path(file.first, "packed"), &status) == 0
            ? status.st_size : nil
    }

    /// The total size of the unpacked and spare files.
    func unpackedByteCount() throws -> Int {
        try names().filter { !$0.hasSuffix(".packed") }.reduce(0) { total, name in
            var status = stat()
            return total
                + (stat("\(path)/\(name)", &status) == 0 && status.st_mode & S_IFMT == S_IFREG ? status.st_size : 0)
        }
    }

    // MARK: Writing

    /// Finds the end of the chain. Bytes torn by a crash stay in place, after the logical end of their file.
    ///
    /// - Returns: The head, and the first damaged record before it in the newest file.
    func recover(anchored: UInt64) throws -> (head: ChainHead, damaged: UInt64?) {
        for name in try names() where DurableFile.targetName(ofTemporary: name) != nil { unlink("\(path)/\(name)") }
        guard let last = try files(through: .max).last else { return (.empty, nil) }
        try TrailFileHandle(path(last.first, "records"))?.synchronize()
        return try content(of: last).recoverHead(anchored: anchored, key)
    }

    /// Creates any missing spare files. They are filled with zeros, so that syncing a record never has to allocate
    /// blocks.
    func preallocateSpares() throws {
        for spare in [lastSpare] + spares where access(spare, F_OK) != 0 { try createZeroFilledFile(spare) }
    }

    /// Reserved for the audit record of a deletion. Without it, a disk filled by the trail would stay full.
    private var lastSpare: String { "\(path)/spare-last" }

    func releaseLastSpare() -> Bool { rename(lastSpare, spares[0]) == 0 }

    private func createZeroFilledFile(_ name: String) throws {
        _ = try DurableFile.makeDirectory(path)
        let file = try DurableFile(path: name)
        let zeros = [UInt8](repeating: 0, count: 16 << 10)
        for _ in 0..<(Self.fileByteCount / zeros.count) { try file.write(zeros.span.bytes) }
        try file.publish()
    }

    /// Creates the file for the records after `head`. Call from one thread only.
    func startFile(after head: ChainHead) throws -> TrailFileHandle {
        let draft = "\(path)/next"
        let first = head.count + 1
        if access(draft, F_OK) != 0, !spares.contains(where: { rename($0, draft) == 0 }) {
            try createZeroFilledFile(draft)
        }
        guard let file = try TrailFileHandle(draft, forWriting: true) else {
            throw FileFailure(operation: .open, path: draft, errno: ENOENT)
        }
        try file.write(FileContent.header(after: head))
        try file.synchronize()
        // An existing file with this number has no intact record, but may be evidence.
        _ = try? keepAsEvidence(first)
        for fileExtension in Self.fileExtensions { unlink(path(first, fileExtension)) }
        try DurableFile.rename(draft, to: path(first, "records"))
        return file
    }

    /// Compresses a closed file unchanged, including any damage.
    func pack(_ file: TrailFile, with packing: Packing, at time: Int64) throws {
        try rewriteLock.withLock { _ in try compress(file, with: packing, at: time) }
    }

    private func compress(_ file: TrailFile, with packing: Packing, at time: Int64) throws {
        let content = try content(of: file)
        guard let stream = content.bytes.withUnsafeBytes({ packing.pack($0.part(0, content.usedByteCount)) }) else {
            throw FileFailure(operation: .write, path: path(file.first, "packed"), errno: ENOMEM)
        }
        var bytes = Array(packing.rawValue.utf8)
        bytes.write(
            field: FileSummary(of: content, streamByteCount: Int64(stream.count), at: time, key).encode(for: file, key),
            length: .uint32)
        bytes += stream
        try put(bytes, as: "packed", first: file.first)
    }

    /// Writes a whole file, replacing the one that starts with record `first`.
    func put(_ bytes: [UInt8], as fileExtension: String, first: UInt64) throws {
        try DurableFile.write(bytes.span.bytes, to: path(first, fileExtension))
        for other in Self.fileExtensions where other != fileExtension {
            _ = removalLock.withLock { _ in unlink(path(first, other)) }
        }
    }

    /// Hard-links the file that starts with record `first` as `*.damaged`, then `*.2.damaged` and so on.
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
            while unlink(path(file.first, Self.evidenceExtension(fileExtension, suffixNumber))) == 0 {
                suffixNumber += 1
            }
        }
        try DurableFile.remove(path(file.first, "packed"))
    }
}
