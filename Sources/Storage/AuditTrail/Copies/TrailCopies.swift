package import AuditRecords
package import Crypto
internal import Files
internal import FoundationEssentials
internal import Glibc
internal import Synchronization

/// All trail copies that one node holds, each in its own directory. Thread-safe. Throwing methods block on disk I/O.
package final class TrailCopies: Sendable {
    package let path: String
    private let key: @Sendable (UInt64) -> HMACKey
    private let copies = Mutex<[ChainID: TrailCopy]>([:])
    /// For each branch that was compared with its node's current chain: whether that chain contains the branch's
    /// records again.
    private let restored = Mutex<[ChainID: Bool]>([:])
    /// Held while a copy's directory is opened or created.
    private let openLock = Mutex(())

    /// Performs no I/O.
    ///
    /// - Parameter key: Returns the HMAC key of a node's chain.
    package init(path: String, key: @escaping @Sendable (UInt64) -> HMACKey) {
        self.path = path
        self.key = key
    }

    package var all: [TrailCopy] { copies.withLock { Array($0.values) } }
    package subscript(chain: ChainID) -> TrailCopy? { copies.withLock { $0[chain] } }

    /// Describes the non-empty copies, omitting branches whose records are also in their node's current chain.
    package func holdings(on holder: UInt64) -> [StoredChain] {
        all.filter { copy in restored.withLock { $0[copy.chain] } != true }.map { $0.holding(on: holder) }.filter {
            !$0.isEmpty
        }
    }

    /// The chains that have a directory on disk.
    package func storedChains() throws -> [ChainID] {
        guard access(path, F_OK) == 0 || errno != ENOENT else { return [] }
        return try FileManager.default.contentsOfDirectory(atPath: path).compactMap(ChainID.init(folder:))
    }

    /// Opens a chain's copy, or an empty one if none exists. The directory is created with the first record.
    ///
    /// - Parameter anchored: The number of the chain's records that the cluster has anchored.
    package func open(_ chain: ChainID, anchored: UInt64) throws -> TrailCopy {
        try openLock.withLock { _ in
            if let copy = self[chain] { return copy }
            let copy = try TrailCopy(
                chain, path: "\(path)/\(chain.folder)", key: key(chain.node),
                anchored: chain.branch == nil ? anchored : .max)
            copies.withLock { $0[chain] = copy }
            return copy
        }
    }

    /// Creates the parent directory of all copies.
    ///
    /// - Returns: The free bytes on its file system, and whether `other` is on the same file system.
    package func prepare(beside other: String) throws -> (freeByteCount: Int, isShared: Bool) {
        if access(path, F_OK) != 0 { _ = try DurableFile.makeDirectory(path) }
        var space = statvfs()
        var own = stat()
        var otherStatus = stat()
        guard statvfs(path, &space) == 0, stat(path, &own) == 0 else {
            throw FileFailure(operation: .open, path: path, errno: errno)
        }
        return (
            Int(space.f_bavail) * Int(space.f_frsize),
            stat(other, &otherStatus) != 0 || own.st_dev == otherStatus.st_dev
        )
    }

    // MARK: Branches

    /// Handles a source whose chain diverges after `common`: moves the copy's later records to a branch, so that the
    /// copy can follow the source again. The branch is complete before any file is removed from the copy.
    ///
    /// - Parameter common: The last shared record, or nil if none is known.
    /// - Returns: The branch, or nil if there were no later records.
    package func branch(_ copy: TrailCopy, after common: ChainHead?) throws -> TrailCopy? {
        try copy.filesLock.withLock { _ in
            let reader = copy.reader
            let directory = copy.directory
            let first = max(reader.first, (common?.count ?? 0) + 1)
            let files = try reader.files().filter { $0.last >= first }
            copy.state.withLock {
                $0.open = nil
                $0.place = nil
                $0.needsPacking = true
            }
            let branch =
                first > reader.head.count || files.isEmpty ? nil : try saveAsBranch(files, from: first, of: copy)
            for file in files.reversed() {
                if let common, file.first <= common.count {
                    try directory.put(
                        try Self.bytes(of: file, through: common.count, in: directory), as: "records", first: file.first
                    )
                } else {
                    for fileExtension in TrailDirectory.fileExtensions {
                        try DurableFile.remove(directory.path(file.first, fileExtension))
                    }
                }
            }
            copy.state.withLock {
                $0.head = common ?? .empty
                $0.contradictsAnchor = false
            }
            try copy.updateMark {
                $0.first = min($0.first, (common?.count ?? 0) + 1)
                $0.accepted = $0.accepted.filter { $0 < first }
            }
            try copy.readLastTime()
            restored.withLock { $0 = $0.filter { $0.key.node != copy.chain.node } }
            return branch
        }
    }

    private func saveAsBranch(_ files: [TrailFile], from first: UInt64, of copy: TrailCopy) throws -> TrailCopy {
        let reader = copy.reader
        let node = copy.chain.node
        var chain = ChainID(node: node, branchAt: try reader.head(at: first) ?? reader.head)
        if let other = self[chain] {
            // The same branch was already received from another holder, or a crash interrupted the last attempt.
            if try other.reader.head(at: reader.head.count) == reader.head { return other }
            chain = ChainID(node: node, branchAt: reader.head)
            if let other = self[chain], other.reader.head == reader.head { return other }
        }
        let draft = TrailDirectory(path: "\(path)/draft-\(node)", key: copy.directory.key)
        try? FileManager.default.removeItem(atPath: draft.path)
        _ = try DurableFile.makeDirectory(draft.path)
        for file in files {
            let name = copy.directory.name(of: file)
            guard link("\(copy.directory.path)/\(name)", "\(draft.path)/\(name)") == 0 else {
                throw FileFailure(operation: .write, path: "\(draft.path)/\(name)", errno: errno)
            }
        }
        try CopyMetadata(first: first, head: reader.head, accepted: copy.state.withLock { $0.mark.accepted }).write(
            in: draft)
        try DurableFile.rename(draft.path, to: "\(path)/\(chain.folder)")
        return try open(chain, anchored: .max)
    }

    private static func bytes(of file: TrailFile, through last: UInt64, in directory: TrailDirectory) throws -> [UInt8]
    {
        let content = try directory.content(of: file)
        return content.bytes.withUnsafeBytes { bytes in
            let end = content.withReadableFrames(directory.key) { frames, _ in
                frames.last { $0.head.count <= last }?.range(in: bytes).upperBound
            }
            return Array(bytes.prefix(end ?? FileContent.headerByteCount))
        }
    }

    /// Finds branches whose records are in their node's chain again, for example after the node started once without
    /// its trail disk.
    package func findRestoredBranches() throws {
        for branch in all where branch.chain.branch != nil && restored.withLock({ $0[branch.chain] }) == nil {
            guard let present = self[ChainID(node: branch.chain.node)]?.reader, case let lost = branch.reader,
                lost.head != .empty,
                present.head.count >= lost.head.count
            else { continue }
            let isRestored = try present.first <= lost.first && present.head(at: lost.head.count) == lost.head
            restored.withLock { $0[branch.chain] = isRestored }
        }
    }
}
