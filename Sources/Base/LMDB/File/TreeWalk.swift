import Glibc

/// Walks the B-trees of one commit using `pread`. Every offset and page number is validated before use, so damage
/// cannot crash it.
///
/// Each page may be reached only once across all trees that one instance walks. Memory use is one page per tree level,
/// plus one bit per page of the file.
final class TreeWalk {
    typealias Bytes = UnsafeRawBufferPointer
    typealias Visit = (_ key: Bytes, _ value: Bytes) throws -> Void

    enum Kind {
        case table
        case catalog
        /// The free list, whose keys are integers.
        case freePages
    }

    private struct Node {
        let key: Bytes
        let flags: UInt16
        /// The length of the value in a leaf; the child's page number in a branch.
        let sizeOrChildPage: UInt64
        /// In a leaf, the bytes after the key: the value, or the number of its first overflow page.
        let payload: Bytes
    }

    /// Called with the number of bytes after each read from the file.
    var didRead: (Int) throws -> Void = { _ in }

    private let descriptor: Int32
    private let meta: FileLayout.Meta
    /// The file may end before `meta.lastPage`, since LMDB does not write pages that it frees in the transaction that
    /// allocated them.
    let filePageCount: UInt64
    private var visitedBitmap: [UInt64]
    private let pageBuffers: UnsafeMutableRawBufferPointer
    private var overflowBuffer: [UInt8] = []
    private var kind = Kind.table
    private var rowCount = UInt64(0)

    init(descriptor: Int32, meta: FileLayout.Meta) throws {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw LMDBError.last(during: "read of the data file") }
        self.descriptor = descriptor
        self.meta = meta
        filePageCount = UInt64(status.st_size / meta.pageSize)
        visitedBitmap = Array(repeating: 0, count: Int(filePageCount / 64) + 1)
        pageBuffers = .allocate(byteCount: (FileLayout.depthMax + 1) * meta.pageSize, alignment: 16)
    }

    deinit { pageBuffers.deallocate() }

    /// Visits the rows of a tree in order.
    ///
    /// - Parameter skip: Called with the cause where rows cannot be read. The walk continues after them unless it
    ///   throws.
    func walk(_ tree: FileLayout.Tree, _ kind: Kind, skip: (String) throws -> Void, _ visit: Visit) throws {
        self.kind = kind
        rowCount = 0
        // Check the flags that select the key order. The free list has `MDB_INTEGERKEY`, stored together with the
        // environment's flags.
        if (kind == .freePages ? tree.flags & 0x7E ^ 0x08 : tree.flags) != 0 { try skip("its flags are wrong") }
        if !tree.isEmpty {
            guard (1...FileLayout.depthMax).contains(tree.depth) else { return try skip("its depth is wrong") }
            try walk(page: tree.root, level: tree.depth, from: nil, below: nil, skip, visit)
        }
        if rowCount != tree.rowCount || tree.isEmpty && tree.depth != 0 {
            try skip("it has \(rowCount) of \(tree.rowCount) rows")
        }
    }

    /// Marks a page as reached.
    ///
    /// - Returns: False if the page does not exist or was already reached.
    func markVisited(_ page: UInt64, isFree: Bool = false) -> Bool {
        guard page >= 2, page <= meta.lastPage else { return false }
        guard page < filePageCount else { return isFree }
        let word = Int(page / 64)
        let bit = UInt64(1) << (page % 64)
        defer { visitedBitmap[word] |= bit }
        return visitedBitmap[word] & bit == 0
    }

    private func walk(
        page number: UInt64, level: Int, from lowerBound: Bytes?, below upperBound: Bytes?,
        _ skip: (String) throws -> Void,
        _ visit: Visit
    )
        throws
    {
        let pageBuffer = UnsafeMutableRawBufferPointer(
            rebasing: pageBuffers[(level * meta.pageSize)..<((level + 1) * meta.pageSize)])
        guard markVisited(number), try read(page: number, as: level > 1 ? .branch : .leaf, into: pageBuffer) else {
            return try skip("page \(number) is unreadable")
        }
        let page = Bytes(pageBuffer)
        let offsetsEnd = Int(page.loadUnaligned(fromByteOffset: 12, as: UInt16.self))
        let nodesStart = Int(page.loadUnaligned(fromByteOffset: 14, as: UInt16.self))
        guard offsetsEnd > FileLayout.pageHeaderByteCount, offsetsEnd % 2 == 0, offsetsEnd <= nodesStart,
            nodesStart <= page.count
        else {
            return try skip("page \(number) is unreadable")
        }
        let count = (offsetsEnd - FileLayout.pageHeaderByteCount) / 2
        var previousKey = Bytes?.none
        var usedByteCount = 0
        for index in 0..<count {
            guard let node = node(index, of: page, from: nodesStart, isLeaf: level == 1) else {
                try skip("a row of page \(number) is unreadable")
                continue
            }
            usedByteCount += (FileLayout.nodeHeaderByteCount + node.key.count + node.payload.count + 1) & ~1
            // LMDB ignores the first key of a branch page.
            if level == 1 || index > 0 {
                let isAbove =
                    previousKey.map { precedes($0, node.key) } ?? lowerBound.map { !precedes(node.key, $0) } ?? true
                let isBelow = index < count - 1 || upperBound.map { precedes(node.key, $0) } ?? true
                if !isAbove || !isBelow { try skip("the keys of page \(number) are out of order") }
                previousKey = node.key
            }
            if level == 1 {
                if try !visitRow(node, visit) { try skip("a row of page \(number) is unreadable") }
            } else {
                let childUpperBound =
                    index + 1 < count
                    ? self.node(index + 1, of: page, from: nodesStart, isLeaf: false)?.key : upperBound
                try walk(
                    page: node.sizeOrChildPage, level: level - 1, from: index == 0 ? lowerBound : node.key,
                    below: childUpperBound, skip, visit)
            }
        }
        // LMDB keeps a page's nodes contiguous, and relies on these sizes when it moves them during a write.
        if usedByteCount != page.count - nodesStart { try skip("the rows of page \(number) do not fill it") }
    }

    private func node(_ index: Int, of page: Bytes, from start: Int, isLeaf: Bool) -> Node? {
        func field(_ offset: Int) -> UInt16 { page.loadUnaligned(fromByteOffset: offset, as: UInt16.self) }
        let offset = Int(field(FileLayout.pageHeaderByteCount + 2 * index))
        let keyStart = offset + FileLayout.nodeHeaderByteCount
        guard offset >= start, keyStart <= page.count else { return nil }
        let flags = field(offset + 4)
        let keyEnd = keyStart + Int(field(offset + 6))
        let number = UInt64(field(offset)) | UInt64(field(offset + 2)) << 16 | (isLeaf ? 0 : UInt64(flags) << 32)
        let end = keyEnd + (!isLeaf ? 0 : flags & FileLayout.overflowFlag != 0 ? 8 : Int(number))
        guard end <= page.count, keyEnd - keyStart <= RawTable.keyByteCountMax, keyEnd > keyStart || !isLeaf else {
            return nil
        }
        return Node(
            key: Bytes(rebasing: page[keyStart..<keyEnd]), flags: flags, sizeOrChildPage: number,
            payload: Bytes(rebasing: page[keyEnd..<end]))
    }

    /// - Returns: False if the row cannot be read.
    private func visitRow(_ node: Node, _ visit: Visit) throws -> Bool {
        if node.flags == (kind == .catalog ? FileLayout.tableFlag : 0) {
            rowCount += 1
            try visit(node.key, node.payload)
            return true
        }
        guard node.flags == FileLayout.overflowFlag, kind != .catalog else { return false }
        let firstPage = node.payload.loadUnaligned(as: UInt64.self)
        let end = FileLayout.pageHeaderByteCount + Int(node.sizeOrChildPage)
        // Read the header first, so that a corrupt length cannot cause an allocation.
        let header = UnsafeMutableRawBufferPointer(rebasing: pageBuffers[..<FileLayout.pageHeaderByteCount])
        guard firstPage < filePageCount, try read(page: firstPage, as: .overflow, into: header) else { return false }
        let pageCount = UInt64(header.loadUnaligned(fromByteOffset: 12, as: UInt32.self))
        guard end <= Int(pageCount) * meta.pageSize, (firstPage..<firstPage + pageCount).allSatisfy({ markVisited($0) })
        else {
            return false
        }
        if overflowBuffer.count < end { overflowBuffer = Array(repeating: 0, count: end) }
        var buffer = exchange(&overflowBuffer, with: [])
        defer { overflowBuffer = buffer }
        return try buffer.withUnsafeMutableBytes { space in
            guard try read(page: firstPage, as: .overflow, into: UnsafeMutableRawBufferPointer(rebasing: space[..<end]))
            else { return false }
            rowCount += 1
            try visit(node.key, Bytes(rebasing: space[FileLayout.pageHeaderByteCount..<end]))
            return true
        }
    }

    private func read(page number: UInt64, as kind: FileLayout.PageKind, into buffer: UnsafeMutableRawBufferPointer)
        throws -> Bool
    {
        guard try FileLayout.read(descriptor, into: buffer, at: Int(number) * meta.pageSize) else { return false }
        try didRead(buffer.count)
        return buffer.loadUnaligned(as: UInt64.self) == number
            && buffer.loadUnaligned(fromByteOffset: 10, as: UInt16.self) == kind.rawValue
    }

    private func precedes(_ a: Bytes, _ b: Bytes) -> Bool {
        if kind == .freePages {
            return a.count == 8 && b.count == 8 && a.loadUnaligned(as: UInt64.self) < b.loadUnaligned(as: UInt64.self)
        }
        guard let first = a.baseAddress, let second = b.baseAddress else { return false }
        let order = memcmp(first, second, min(a.count, b.count))
        return order < 0 || order == 0 && a.count < b.count
    }
}
