internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import Processes
internal import S3
internal import State
internal import Synchronization

/// Stores snapshots under a prefix of a bucket. Each one is staged in a local file, so a slow store never keeps a
/// transaction open.
///
/// A save downloads the object again and compares it; one that differs is deleted. A cut upload is aborted at once or
/// before the next save. MinIO does not list such uploads, and deletes them itself after a day.
final class S3Store: SnapshotStore {
    private struct ContentMismatch: Error {}

    /// How long a probe waits before it reports that the store does not answer.
    private static let probeTimeout = Swift.Duration.seconds(10)
    private static let bytesPerSecondMin = 70_000
    private static var timeoutFailure: ClientFailure {
        ClientFailure("the store does not answer in time; check the store")
    }

    private let folder: S3Folder
    private let scratchDirectory: String
    private let reserveFreeByteCount: Int
    /// Objects that differ from what was uploaded and have not been deleted yet.
    private let corruptObjects = Mutex<Set<String>>([])
    /// The upload that the last write probe could not abort.
    private let openProbeUploadID = Mutex<String?>(nil)

    /// - Parameter scratchDirectory: Where uploads and downloads are staged.
    /// - Parameter reserveFreeByteCount: The disk space that a download must leave free there.
    init(folder: S3Folder, scratchDirectory: String, reserveFreeByteCount: Int) {
        self.folder = folder
        self.scratchDirectory = scratchDirectory
        self.reserveFreeByteCount = reserveFreeByteCount
    }

    var address: String { folder.address.description }
    let missingSnapshotHint = "is snapshot-url the same on every node, and does a rule of the bucket delete snapshots?"
    /// Longer than for a directory, because each probe is a request that the store logs and bills.
    let probeInterval = Swift.Duration.seconds(10)
    let writeProbeInterval = Swift.Duration.seconds(600)

    func checkReachable() async throws { try await probe { try await self.folder.checkConnection() } }

    func contains(_ name: String) async throws -> Bool {
        try await probe { [self] in
            do { return try await folder.contains(name) } catch let failure as ClientFailure
                where failure.code == "InvalidObjectState"
            {
                throw ArchivedFile(
                    description: failure.withContext("'\(address(of: name))' cannot be restored now").description)
            }
        }
    }

    func checkWritable(_ name: String) async throws {
        try await withErrorContext("write to '\(address(of: Self.changesFolder))'") {
            try await withDeadline(.now + Self.probeTimeout, orThrow: Self.timeoutFailure) { [self] in
                var uploadID = openProbeUploadID.withLock { $0.take() }
                defer { openProbeUploadID.withLock { [uploadID] in $0 = $0 ?? uploadID } }
                try await folder.checkWritable("\(Self.changesFolder)/\(name)", openUploadID: &uploadID)
            }
        }
    }

    func list(_ prefix: String) async throws -> [(name: String, byteCount: Int)] {
        try await requireAnswer()
        return try await withErrorContext("list '\(address)'") { try await folder.list(prefix) }
    }

    func save(_ name: String, write: @escaping @Sendable (String) throws -> SnapshotSummary) async throws
        -> SnapshotSummary
    {
        let (summary, file) = try await SharedDirectory.runSerially { [scratchDirectory] in
            let path = "\(scratchDirectory)/upload"
            return (try write(path), try UnlinkedFile(unlinking: path))
        }
        try await withErrorContext("upload '\(address(of: name))'") {
            try await folder.upload(name, byteCount: Int(summary.fileByteCount)) { range in
                try await runBlocking { try file.read(range) }
            }
        }
        do {
            try await withErrorContext("read '\(address(of: name))' back") {
                try await compare(name, with: file, byteCount: Int(summary.fileByteCount))
            }
        } catch is ContentMismatch {
            corruptObjects.withLock { _ = $0.insert(name) }
            let extraAdvice = (try? await deleteCorruptObjects()) == nil ? ", and delete that object" : ""
            throw CommandFailure(
                "the store returns other bytes for '\(address(of: name))' than it was given; check the store\(extraAdvice)"
            )
        } catch {
            // If this fails too, the object stays. It is complete: the store has checked the hash of each part.
            try? await folder.delete(name)
            throw error
        }
        return summary
    }

    private func compare(_ name: String, with file: UnlinkedFile, byteCount: Int) async throws {
        var offset = 0
        try await folder.download(name) { part, total in
            let range = offset..<offset + part.count
            offset = range.upperBound
            guard total == byteCount, offset <= byteCount else { throw ContentMismatch() }
            let isSame = try await runBlocking {
                let saved = try file.read(range)
                return SHA256.hash(saved.span.bytes) == SHA256.hash(part.bytes)
            }
            guard isSame else { throw ContentMismatch() }
        }
    }

    private func deleteCorruptObjects() async throws {
        for name in corruptObjects.withLock({ $0 }) {
            try await delete(name)
            corruptObjects.withLock { _ = $0.remove(name) }
        }
    }

    func fetch(_ name: String) async throws -> LocalSnapshot {
        let file = try await runBlocking { try UnlinkedFile(in: self.scratchDirectory) }
        var isFirstPart = true
        try await withErrorContext("download '\(address(of: name))'") {
            try await folder.download(name) { part, byteCount in
                try await runBlocking { [self, isFirstPart] in
                    // The size comes from the store, so cap it to keep the sum with the reserve from overflowing.
                    if isFirstPart {
                        try InsufficientScratchSpace.check(
                            scratchDirectory, for: min(byteCount, 1 << 60), keepingFree: reserveFreeByteCount)
                    }
                    try file.append(part)
                }
                isFirstPart = false
            }
        }
        return LocalSnapshot(address: address(of: name), path: file.path, file: file)
    }

    func delete(_ name: String) async throws {
        try await withErrorContext("delete '\(address(of: name))'") { try await folder.delete(name) }
    }

    func listChangeFiles(_ prefix: String, after start: String) async throws -> [ChangeFile] {
        try await requireAnswer()
        let folderPrefix = Self.changesFolder + "/"
        return try await withErrorContext("list '\(address(of: Self.changesFolder))'") {
            try await folder.list(folderPrefix + prefix, after: start.isEmpty ? nil : folderPrefix + start).map {
                ChangeFile(name: String($0.name.dropFirst(folderPrefix.count)), byteCount: $0.byteCount)
            }
        }
    }

    func readChangeFile(_ name: String) async throws -> [UInt8] {
        var content: [UInt8] = []
        do {
            try await folder.download("\(Self.changesFolder)/\(name)") { part, byteCount in
                guard byteCount <= LogSegment.byteCountMax else { throw oversizeFailure(name) }
                part.withUnsafeBytes { content.append(contentsOf: $0) }
            }
        } catch let failure as ClientFailure {
            let text = failure.withContext("cannot download '\(address(ofChangeFile: name))'").description
            // An empty object has no range to download.
            if ["NoSuchKey", "InvalidRange"].contains(failure.code) { throw CommandFailure(text) }
            throw StoreAccessFailure(description: text, isRetryable: failure.isRetryable)
        }
        return content
    }

    func putChangeFile(_ name: String, _ content: [UInt8]) async throws {
        // Shorter than the client's own timeout, so that one hung connection does not hold up later changes for minutes.
        let timeout = Self.probeTimeout + .seconds(content.count / Self.bytesPerSecondMin)
        try await withErrorContext("upload to '\(address(of: Self.changesFolder))'") {
            try await withDeadline(.now + timeout, orThrow: Self.timeoutFailure) {
                do {
                    try await self.folder.put(
                        "\(Self.changesFolder)/\(name)", content, type: "application/octet-stream")
                } catch let failure as ClientFailure where failure.code == "PreconditionFailed" {
                    // An earlier attempt has stored the file, and its response was lost.
                }
            }
        }
    }

    func deleteChangeFile(_ name: String) async throws { try await delete("\(Self.changesFolder)/\(name)") }

    func discardUnfinished(_ prefix: String, where isAbandoned: (String) -> Bool) async throws {
        try await deleteCorruptObjects()
        try await withErrorContext("abort the unfinished uploads in '\(address)'") {
            try await folder.abortUploads(prefix, where: isAbandoned)
        }
    }

    /// Fails early on a store that hangs. Ignores throttling, which the request that follows waits out.
    private func requireAnswer() async throws {
        try await probe {
            do { try await self.folder.checkConnection() } catch let failure as ClientFailure where failure.isThrottling
            {}
        }
    }

    private func probe<Result: Sendable>(_ body: @escaping @Sendable () async throws -> Result) async throws -> Result {
        try await withErrorContext("use '\(address)'") {
            try await withDeadline(.now + Self.probeTimeout, orThrow: Self.timeoutFailure, body)
        }
    }

    /// - Parameter action: Completes the error message "cannot ...".
    private func withErrorContext<Result>(_ action: String, _ body: () async throws -> Result) async throws -> Result {
        do { return try await body() } catch let failure as ClientFailure {
            let advice = failure.isThrottling ? "; try again later" : ""
            throw CommandFailure(failure.withContext("cannot \(action)").description + advice)
        }
    }
}

/// An object that the store has moved to an archive, from which it must be retrieved before it can be read.
struct ArchivedFile: Error, CustomStringConvertible {
    let description: String
}
