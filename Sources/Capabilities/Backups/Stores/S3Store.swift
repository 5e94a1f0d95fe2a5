internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Processes
internal import State
internal import Synchronization

/// Snapshots under a prefix of a bucket. Each passes through a file on this machine, so a slow store never keeps a transaction open.
final class S3Store: SnapshotStore {
    private struct Differs: Error {}

    /// Until a quick look says that the store does not answer.
    private static let patience = Swift.Duration.seconds(10)

    private let folder: S3Folder
    private let scratchDirectory: String
    private let spareByteCount: Int
    /// Objects that differ from what was uploaded, and that the store has not deleted yet.
    private let spoiled = Mutex<Set<String>>([])

    /// - Parameters:
    ///   - scratchDirectory: Where a snapshot is on its way.
    ///   - spareByteCount: What a download must leave free there.
    init(folder: S3Folder, scratchDirectory: String, spareByteCount: Int) {
        (self.folder, self.scratchDirectory, self.spareByteCount) = (folder, scratchDirectory, spareByteCount)
    }

    var address: String { folder.address.description }
    let doubt = "is snapshot-url the same on every node, and does a rule of the bucket delete snapshots?"
    /// Each look is a request that the store logs and bills.
    let restBetweenLooks = Swift.Duration.seconds(10)

    func reach() async throws { try await look { try await self.folder.reach() } }
    func has(_ name: String) async throws -> Bool { try await look { try await self.folder.has(name) } }

    func list(_ beginning: String) async throws -> [(name: String, byteCount: Int)] {
        try await reach()
        return try await trying("list '\(address)'") { try await folder.list(beginning) }
    }

    func save(_ name: String, write: @escaping @Sendable (String) throws -> SnapshotSummary) async throws -> SnapshotSummary {
        let (summary, file) = try await SharedDirectory.work { [scratchDirectory] in
            let path = "\(scratchDirectory)/upload"
            return (try write(path), try NamelessFile(taking: path))
        }
        try await trying("upload '\(address(of: name))'") {
            try await folder.upload(name, byteCount: Int(summary.fileByteCount)) { range in try await blocking { try file.read(range) } }
        }
        do {
            try await trying("read '\(address(of: name))' back") { try await compare(name, with: file, byteCount: Int(summary.fileByteCount)) }
        } catch is Differs {
            spoiled.withLock { _ = $0.insert(name) }
            let rest = (try? await deleteSpoiled()) == nil ? ", and delete that object" : ""
            throw CommandFailure(description: "the store returns other bytes for '\(address(of: name))' than it was given; check the store\(rest)")
        } catch {
            // If this fails too, the object stays. It is complete: the store has checked the hash of each part.
            try? await folder.delete(name)
            throw error
        }
        return summary
    }

    private func compare(_ name: String, with file: NamelessFile, byteCount: Int) async throws {
        var offset = 0
        try await folder.download(name) { part, total in
            let range = offset..<offset + part.count
            offset = range.upperBound
            guard total == byteCount, offset <= byteCount else { throw Differs() }
            let isSame = try await blocking {
                let saved = try file.read(range)
                return SHA256.hash(saved.span.bytes) == SHA256.hash(part.bytes)
            }
            guard isSame else { throw Differs() }
        }
    }

    private func deleteSpoiled() async throws {
        for name in spoiled.withLock({ $0 }) {
            try await delete(name)
            spoiled.withLock { _ = $0.remove(name) }
        }
    }

    func fetch(_ name: String) async throws -> LocalSnapshot {
        let file = try await blocking { try NamelessFile(in: self.scratchDirectory) }
        var isFirst = true
        try await trying("download '\(address(of: name))'") {
            try await folder.download(name) { part, byteCount in
                try await blocking { [self, isFirst] in
                    // The store names the size, so the sum with the reserve must not overflow.
                    if isFirst { try ScratchTooSmall.check(scratchDirectory, for: min(byteCount, 1 << 60), sparing: spareByteCount) }
                    try file.append(part)
                }
                isFirst = false
            }
        }
        return LocalSnapshot(address: address(of: name), path: file.path, file: file)
    }

    func delete(_ name: String) async throws { try await trying("delete '\(address(of: name))'") { try await folder.delete(name) } }

    func discardUnfinished(_ beginning: String, where isAbandoned: (String) -> Bool) async throws {
        try await deleteSpoiled()
        try await trying("abort the unfinished uploads in '\(address)'") { try await folder.abortUploads(beginning, where: isAbandoned) }
    }

    private func look<Result: Sendable>(_ body: @escaping @Sendable () async throws -> Result) async throws -> Result {
        try await trying("use '\(address)'") {
            try await withDeadline(.now + Self.patience, orThrow: ClientFailure("the store does not answer in time; check the store"), body)
        }
    }

    /// - Parameter what: Completes the sentence "cannot ...".
    private func trying<Result>(_ what: String, _ body: () async throws -> Result) async throws -> Result {
        do { return try await body() } catch let failure as ClientFailure {
            throw CommandFailure(description: failure.about("cannot \(what)").description)
        }
    }
}
