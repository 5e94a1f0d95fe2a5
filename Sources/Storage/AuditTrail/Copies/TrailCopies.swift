package import AuditRecords
package import Crypto
internal import Files
internal import FoundationEssentials
internal import Glibc
internal import Synchronization

/// All trail copies that one node holds, each in its own directory. Thread-safe. Throwing methods block on disk I/O.
package final class TrailCopies: Sendable {
    package let path: String
    private let keyForNode: @Sendable (UInt64) -> HMACKey
    private let copies = Mutex<[ChainID: TrailCopy]>([:])
    /// For each branch that was compared with its node's current chain: whether that chain contains the branch's
    /// records again.
    private let isRestoredByBranch = Mutex<[ChainID: Bool]>([:])
    /// Held while a copy's directory is opened or created.
    private let openLock = Mutex(())

    /// Performs no I/O.
    ///
    /// - Parameter keyForNode: Returns the HMAC key of a node's chain.
    package init(path: String, keyForNode: @escaping @Sendable (UInt64) -> HMACKey) {
        self.path = path
        self.keyForNode = keyForNode
    }

    package var all: [TrailCopy] { copies.withLock { Array($0.values) } }
    package subscript(chain: ChainID) -> TrailCopy? { copies.withLock { $0[chain] } }

    /// Describes the non-empty copies, omitting branches whose records are also in their node's current chain.
    package func nonEmptyChains(on holder: UInt64) -> [StoredChain] {
        all.filter { copy in isRestoredByBranch.withLock { $0[copy.chain] } != true }.map {
            $0.storedChain(onNode: holder)
        }.filter {
            !$0.isEmpty
        }
    }

    /// The chains that have a directory on disk.
    package func chainIDsOnDisk() throws -> [ChainID] {
        guard access(path, F_OK) == 0 || errno != ENOENT else { return [] }
        return try FileManager.default.contentsOfDirectory(atPath: path).compactMap(ChainID.init(directoryName:))
    }

    /// Opens a chain's copy, or an empty one if none exists. The directory is created with the first record.
    ///
    /// - Parameter anchoredCount: The record count of the chain's anchor, the head that the replicated state records.
    package func open(_ chain: ChainID, anchoredCount: UInt64) throws -> TrailCopy {
        try openLock.withLock { _ in
            if let copy = self[chain] { return copy }
            let copy = try TrailCopy(
                chain, path: "\(path)/\(chain.directoryName)", key: keyForNode(chain.node),
                anchoredCount: chain.branch == nil ? anchoredCount : .max)
            copies.withLock { $0[chain] = copy }
            return copy
        }
    }

    /// Creates the parent directory of all copies, if it is missing.
    package func createDirectory() throws {
        if access(path, F_OK) != 0 { _ = try DurableFile.makeDirectory(path) }
    }

    /// Returns the free bytes on the copies' file system, and whether `otherPath` is on the same one.
    package func freeSpace(comparingDeviceWith otherPath: String) throws -> (freeByteCount: Int, isShared: Bool) {
        var space = statvfs()
        var ownStatus = stat()
        var otherStatus = stat()
        guard statvfs(path, &space) == 0, stat(path, &ownStatus) == 0 else {
            throw FileFailure(operation: .open, path: path, errno: errno)
        }
        return (
            Int(space.f_bavail) * Int(space.f_frsize),
            stat(otherPath, &otherStatus) != 0 || ownStatus.st_dev == otherStatus.st_dev
        )
    }

    // MARK: Branches

    /// Handles a source whose chain diverges after `commonHead`: moves the copy's later records to a branch, so that
    /// the copy can follow the source again. The branch is complete before any file is removed from the copy.
    ///
    /// - Parameter commonHead: The last shared record, or nil if none is known.
    /// - Returns: The branch, or nil if there were no later records.
    package func branch(_ copy: TrailCopy, after commonHead: ChainHead?) throws -> TrailCopy? {
        try copy.filesLock.withLock { _ in
            let reader = copy.reader
            let directory = copy.directory
            let first = max(reader.firstRecord, (commonHead?.count ?? 0) + 1)
            let files = try reader.files().filter { $0.lastRecord >= first }
            copy.state.withLock {
                $0.openFile = nil
                $0.sourceFilePosition = nil
                $0.needsCompression = true
            }
            let branch =
                first > reader.head.count || files.isEmpty ? nil : try saveAsBranch(files, from: first, of: copy)
            for file in files.reversed() {
                if let commonHead, file.firstRecord <= commonHead.count {
                    try directory.put(
                        try Self.bytes(of: file, through: commonHead.count, in: directory), as: "records",
                        first: file.firstRecord
                    )
                } else {
                    for fileExtension in TrailDirectory.fileExtensions {
                        try DurableFile.remove(directory.path(file.firstRecord, fileExtension))
                    }
                }
            }
            copy.state.withLock {
                $0.head = commonHead ?? .empty
                $0.contradictsAnchor = false
            }
            try copy.updateMetadata {
                $0.firstRecord = min($0.firstRecord, (commonHead?.count ?? 0) + 1)
                $0.acceptedLossStarts = $0.acceptedLossStarts.filter { $0 < first }
            }
            try copy.loadLastRecordTime()
            isRestoredByBranch.withLock { $0 = $0.filter { $0.key.node != copy.chain.node } }
            return branch
        }
    }

    private func saveAsBranch(_ files: [TrailFile], from first: UInt64, of copy: TrailCopy) throws -> TrailCopy {
        let reader = copy.reader
        let node = copy.chain.node
        var chain = ChainID(node: node, branchAt: try reader.head(at: first) ?? reader.head)
        if let existingBranch = self[chain] {
            // The same branch was already received from another holder, or a crash interrupted the last attempt.
            if try existingBranch.reader.head(at: reader.head.count) == reader.head { return existingBranch }
            chain = ChainID(node: node, branchAt: reader.head)
            if let existingBranch = self[chain], existingBranch.reader.head == reader.head { return existingBranch }
        }
        let stagingDirectory = TrailDirectory(path: "\(path)/draft-\(node)", key: copy.directory.key)
        try? FileManager.default.removeItem(atPath: stagingDirectory.path)
        _ = try DurableFile.makeDirectory(stagingDirectory.path)
        for file in files {
            let name = copy.directory.name(of: file)
            guard link("\(copy.directory.path)/\(name)", "\(stagingDirectory.path)/\(name)") == 0 else {
                throw FileFailure(operation: .write, path: "\(stagingDirectory.path)/\(name)", errno: errno)
            }
        }
        try CopyMetadata(
            firstRecord: first, head: reader.head,
            acceptedLossStarts: copy.state.withLock { $0.metadata.acceptedLossStarts }
        ).write(
            in: stagingDirectory)
        try DurableFile.rename(stagingDirectory.path, to: "\(path)/\(chain.directoryName)")
        return try open(chain, anchoredCount: .max)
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
        for branch in all where branch.chain.branch != nil && isRestoredByBranch.withLock({ $0[branch.chain] }) == nil {
            guard let currentChain = self[ChainID(node: branch.chain.node)]?.reader,
                case let branchChain = branch.reader,
                branchChain.head != .empty,
                currentChain.head.count >= branchChain.head.count
            else { continue }
            let isRestored =
                try currentChain.firstRecord <= branchChain.firstRecord
                && currentChain.head(at: branchChain.head.count) == branchChain.head
            isRestoredByBranch.withLock { $0[branch.chain] = isRestored }
        }
    }
}
