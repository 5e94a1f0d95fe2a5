internal import Files
internal import Processes

/// An on-disk LRU cache of unpacked function code, keyed by digest. Entries in use are never evicted.
actor CodeCache {
    private struct Entry {
        let folder: String
        /// The unpacking task, which returns the size in bytes.
        let unpackTask: Task<Int, any Error>
        /// Nil until unpacking has succeeded.
        var byteCount: Int?
        var useCount = 0
        var lastUse = ContinuousClock.now
    }

    private let directory: String
    private let byteCountMax: Int
    private let unpacker: CodeUnpacker
    private var entries: [String: Entry] = [:]
    private var lastFolderNumber = 0

    /// Empties the cache directory, since a previous run may have left partly written code.
    init(in workDirectory: String, byteCountMax: Int, unpacker: CodeUnpacker) async throws {
        directory = (SandboxFileSystem.realPath(workDirectory) ?? workDirectory) + "/unpacked-functions"
        self.byteCountMax = byteCountMax
        self.unpacker = unpacker
        await Self.remove(directory)
        try DurableFile.makeDirectory(directory)
    }

    /// Calls `body` with the directory of the function's code. Concurrent invocations share one unpacking task.
    func withCode(of invocation: ClaimedInvocation, _ body: @Sendable (String) async throws -> FunctionOutcome)
        async throws -> FunctionOutcome
    {
        let digest = invocation.codeDigest
        var entry = entries[digest] ?? newEntry(invocation)
        entry.useCount += 1
        entries[digest] = entry
        let result: Result<FunctionOutcome, any Error>
        do {
            let byteCount = try await Self.value(of: entry.unpackTask)
            entries[digest]?.byteCount = byteCount
            result = .success(try await body(entry.folder))
        } catch { result = .failure(error) }
        entries[digest]?.useCount -= 1
        entries[digest]?.lastUse = .now
        await evict()
        return try result.get()
    }

    private func newEntry(_ invocation: ClaimedInvocation) -> Entry {
        lastFolderNumber += 1
        let folder = "\(directory)/\(lastFolderNumber)"
        return Entry(
            folder: folder,
            unpackTask: Task.detached { [unpacker] in try await unpacker.unpack(codeOf: invocation, into: folder) })
    }

    /// Awaits a shared task. Cancellation ends this wait but leaves the task running for other waiters.
    private static func value(of task: Task<Int, any Error>) async throws -> Int {
        let (results, continuation) = AsyncStream.makeStream(of: Result<Int, any Error>.self)
        Task { continuation.yield(await task.result) }
        for await result in results { return try result.get() }
        throw CancellationError()
    }

    private func evict() async {
        while let digest = nextToEvict, let entry = entries.removeValue(forKey: digest) {
            entry.unpackTask.cancel()
            _ = await entry.unpackTask.result
            await Self.remove(entry.folder)
        }
    }

    private var nextToEvict: String? {
        let unused = entries.filter { $0.value.useCount == 0 }
        if let failed = unused.first(where: { $0.value.byteCount == nil }) { return failed.key }
        guard entries.values.reduce(0, { $0 + ($1.byteCount ?? 0) }) > byteCountMax else { return nil }
        return unused.min { $0.value.lastUse < $1.value.lastUse }?.key
    }

    /// Uses rm, which never follows links and has no depth limit. Runs even if the calling task is cancelled.
    private static func remove(_ folder: String) async {
        _ = await Task {
            try await WatchedProcess(command: ["/bin/rm", "-rf", "--", folder]).run(ProcessTimer(.seconds(60)))
        }.result
    }
}
