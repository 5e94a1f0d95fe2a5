import Glibc

/// Reads and verifies one commit of a data file without using LMDB, which may crash on a damaged file. Not thread-safe.
public final class FileReader {
    public enum Integrity: Equatable, Sendable {
        case intact
        /// The trees are intact, but no checksums describe this commit: a program without checksums wrote it, or they
        /// are lost.
        case noChecksums
    }

    private let descriptor: Int32
    private let ownsDescriptor: Bool
    private let meta: FileLayout.Meta
    private var trees: [String: FileLayout.Tree] = [:]
    private var storedChecksums: StoredChecksums?

    /// Whether the list of tables was read completely. Only a reader from ``salvaging(_:)`` can have false here.
    public private(set) var hasAllTables = true
    /// Called with the number of bytes after each read, to limit the rate or to cancel by throwing.
    public var didRead: (Int) throws -> Void = { _ in }

    /// Opens the last commit of a file that no environment has open.
    ///
    /// - Returns: Nil if the file is missing or empty.
    /// - Throws: ``FileDamage``, ``LMDBError``.
    public convenience init?(directory: String) throws {
        guard let descriptor = try Self.open(directory) else { return nil }
        defer { close(descriptor) }
        guard case (let first?, let second?) = try FileLayout.Meta.readBoth(descriptor),
            first.pageSize == second.pageSize
        else {
            throw try FileLayout.headerDamage(descriptor)
        }
        let evenTransactionID = first.transactionID
        let oddTransactionID = second.transactionID
        guard
            evenTransactionID == 0 && oddTransactionID == 0
                || evenTransactionID % 2 == 0
                    && max(evenTransactionID, oddTransactionID) - min(evenTransactionID, oddTransactionID) == 1
        else {
            throw FileDamage("its header is inconsistent")
        }
        // Prefetch, since pages are read in tree order, which is slow unless they are cached.
        posix_fadvise(descriptor, 0, 0, POSIX_FADV_WILLNEED)
        try self.init(
            dup(descriptor), ownsDescriptor: true, meta: oddTransactionID > evenTransactionID ? second : first,
            isStrict: true)
    }

    /// Opens the newest of the file's two commits that has a complete list of tables, or the newer one if neither has.
    public static func salvaging(_ directory: String) throws -> FileReader {
        guard let descriptor = try open(directory) else { throw FileDamage("it is missing or empty") }
        defer { close(descriptor) }
        let (first, second) = try FileLayout.Meta.readBoth(descriptor)
        let readers = try [first, second].compactMap { $0 }.sorted { $0.transactionID > $1.transactionID }.map {
            try FileReader(dup(descriptor), ownsDescriptor: true, meta: $0, isStrict: false)
        }
        guard let reader = readers.first(where: \.hasAllTables) ?? readers.first else {
            throw try FileLayout.headerDamage(descriptor)
        }
        return reader
    }

    /// Opens the commit that a read transaction holds.
    ///
    /// - Returns: Nil if the commit's meta page has been overwritten.
    convenience init?(descriptor: Int32, transactionID: UInt64) throws {
        // Read twice, since a read may overlap the write of a later commit.
        let metas = try FileLayout.Meta.readBoth(descriptor)
        guard try metas == FileLayout.Meta.readBoth(descriptor), let first = metas.first, let second = metas.second
        else {
            return nil
        }
        let meta = transactionID % 2 == 0 ? first : second
        guard meta.transactionID == transactionID else { return nil }
        try self.init(descriptor, ownsDescriptor: false, meta: meta, isStrict: true)
    }

    private init(_ descriptor: Int32, ownsDescriptor: Bool, meta: FileLayout.Meta, isStrict: Bool) throws {
        self.descriptor = descriptor
        self.ownsDescriptor = ownsDescriptor
        self.meta = meta
        let walk = try makeWalk()
        func skip(_ cause: String) throws {
            if isStrict { throw FileDamage("its list of tables is damaged: \(cause)") }
            hasAllTables = false
        }
        try walk.walk(meta.catalog, .catalog, skip: skip) { name, value in
            guard value.count == FileLayout.Tree.byteCount else { return try skip("an entry has the wrong length") }
            trees[String(decoding: name, as: UTF8.self)] = FileLayout.Tree(value, at: 0)
        }
        guard let tree = trees[StoredChecksums.table] else { return }
        try walk.walk(tree, .table, skip: { _ in }) { key, value in
            if key.elementsEqual(StoredChecksums.key) { storedChecksums = StoredChecksums(decoding: value) }
        }
    }

    deinit { if ownsDescriptor { close(descriptor) } }

    private static func open(_ directory: String) throws(LMDBError) -> Int32? {
        let path = DataDirectory.dataFile(in: directory)
        var status = stat()
        if stat(path, &status) == 0 ? status.st_size == 0 : errno == ENOENT { return nil }
        let descriptor = Glibc.open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw .last(during: "open") }
        return descriptor
    }

    private func makeWalk() throws -> TreeWalk {
        let walk = try TreeWalk(descriptor: descriptor, meta: meta)
        walk.didRead = didRead
        return walk
    }

    /// The names of the non-empty tables, excluding the internal checksum tables.
    public var nonEmptyTables: [String] {
        trees.filter { !$0.value.isEmpty && !StoredChecksums.isInternal($0.key) }.keys.sorted()
    }

    /// Whether the stored checksums were written by this commit.
    public var hasChecksums: Bool { storedChecksums?.transactionID == meta.transactionID }

    // MARK: Verifying

    /// Reads every page that is in use. Checks the structure of every tree, the free list, and the rows of every table
    /// against its checksum.
    ///
    /// - Throws: ``FileDamage``, ``LMDBError``, or what ``didRead`` throws.
    public func verify() throws -> Integrity {
        let walk = try makeWalk()
        try walk.walk(meta.catalog, .catalog, skip: { throw FileDamage("its list of tables is damaged: \($0)") }) {
            _, _ in
        }
        var computedChecksums: [String: TableChecksum] = [:]
        for name in trees.keys.sorted() { computedChecksums[name] = try read(name, with: walk) { _, _ in } }
        try verifyFreePages(with: walk)
        guard let storedChecksums else { return .noChecksums }
        // `mdb_copy -c` changes the transaction ID but no rows, so matching checksums are accepted regardless of their
        // ID.
        guard let mismatchedTable = storedChecksums.tables.filter({ computedChecksums[$0.key] != $0.value }).keys.min()
        else { return .intact }
        guard hasChecksums else { return .noChecksums }
        throw Self.mismatch(in: mismatchedTable)
    }

    /// Visits a table's rows in order. Trust the rows only after this returns, since the table's checksum is compared
    /// at the end.
    public func forEachRow(of table: String, _ visit: (_ key: RawSpan, _ value: RawSpan) throws -> Void) throws {
        let computedChecksum = try read(table, with: try makeWalk()) { try visit($0.bytes, $1.bytes) }
        guard !hasChecksums || storedChecksums?.tables[table] == computedChecksum else {
            throw Self.mismatch(in: table)
        }
    }

    private func read(_ table: String, with walk: TreeWalk, _ visit: TreeWalk.Visit) throws -> TableChecksum? {
        guard let tree = trees[table] else { return nil }
        var checksum = TableChecksum()
        try walk.walk(tree, .table, skip: { throw FileDamage("\(Self.describe(table)) is damaged: \($0)") }) {
            key, value in
            checksum.replace(nil, with: TableChecksum.ofRow(key, value))
            try visit(key, value)
        }
        return checksum
    }

    /// A wrong page number in the free list would make a later commit overwrite a page that is in use.
    private func verifyFreePages(with walk: TreeWalk) throws {
        let damage = FileDamage("its list of free pages is damaged")
        var unwrittenCount: UInt64 = 0
        try walk.walk(meta.freePages, .freePages, skip: { _ in throw damage }) { key, list in
            guard key.count == 8, list.count >= 8, list.loadUnaligned(as: UInt64.self) < list.count / 8 else {
                throw damage
            }
            for index in 0..<list.loadUnaligned(as: Int.self) {
                let page = list.loadUnaligned(fromByteOffset: 8 + 8 * index, as: UInt64.self)
                guard walk.markVisited(page, isFree: true) else { throw damage }
                if page >= walk.filePageCount { unwrittenCount += 1 }
            }
        }
        // Some LMDB versions leak a few pages. That is harmless, but a far higher `lastPage` makes the file too large
        // to map.
        guard meta.lastPage < walk.filePageCount + unwrittenCount + 1_024 else {
            throw FileDamage("it is shorter than its header says")
        }
    }

    private static func mismatch(in table: String) -> FileDamage {
        FileDamage("the rows of \(describe(table)) do not match its checksum")
    }

    private static func describe(_ table: String) -> String {
        table.hasPrefix("#")
            ? "the index of checksums for \(String(table.dropFirst()).debugDescription)"
            : "the table \(table.debugDescription)"
    }

    // MARK: Salvaging

    /// Visits every readable row of a table, including damaged rows.
    ///
    /// - Parameter skip: Called, in order, at each position where rows may be missing.
    /// - Returns: Whether the rows match the table's checksum; nil if the file has none.
    public func salvageRows(
        of table: String, skip: () -> Void, _ visit: (_ key: RawSpan, _ value: RawSpan) throws -> Void
    ) throws -> Bool? {
        var checksum = TableChecksum()
        if let tree = trees[table] {
            try makeWalk().walk(tree, .table, skip: { _ in skip() }) { key, value in
                checksum.replace(nil, with: TableChecksum.ofRow(key, value))
                try visit(key.bytes, value.bytes)
            }
        } else if !hasAllTables {
            skip()
        }
        return hasChecksums ? storedChecksums?.tables[table] ?? TableChecksum() == checksum : nil
    }

    /// Returns the key and checksum of each row that a table should have. Nil if its row checksum table is missing or
    /// damaged.
    public func rowChecksums(of table: String) throws -> [[UInt8]: UInt64]? {
        let name = StoredChecksums.rowChecksumTableName(of: table)
        guard storedChecksums?.tables[name] != nil else { return nil }
        var rows: [[UInt8]: UInt64] = [:]
        let isIntact = try salvageRows(of: name, skip: {}) { key, value in
            if value.byteCount == 8 {
                rows[[UInt8](key.unsafeBytes)] = value.unsafeBytes.loadUnaligned(as: UInt64.self)
            }
        }
        return isIntact == true ? rows : nil
    }

    /// The checksum that ``rowChecksums(of:)`` returns for an intact row.
    public static func checksum(key: RawSpan, value: RawSpan) -> UInt64 {
        TableChecksum.ofRow(key.unsafeBytes, value.unsafeBytes)
    }
}
