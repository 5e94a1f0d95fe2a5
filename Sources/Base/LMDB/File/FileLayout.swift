import Glibc

/// Describes damage in a data file. The description names tables and pages, never keys or values.
public struct FileDamage: Error, Equatable, Sendable, CustomStringConvertible {
    public let description: String

    init(_ description: String) { self.description = description }
}

/// The structures of `mdb.c`, data format version 1, in the byte order and word size of this machine.
enum FileLayout {
    /// `PAGEHDRSZ` and `NODESIZE`.
    static let pageHeaderByteCount = 16
    static let nodeHeaderByteCount = 8
    /// `CURSOR_STACK`: the deepest tree that LMDB can walk.
    static let depthMax = 32

    /// `P_BRANCH` and the other page flags.
    enum PageKind: UInt16 {
        case branch = 1
        case leaf = 2
        case overflow = 4
        case meta = 8
    }

    /// `F_BIGDATA`: the value is stored in overflow pages.
    static let overflowFlag: UInt16 = 1
    /// `F_SUBDATA`: the value is a ``Tree``.
    static let tableFlag: UInt16 = 2

    /// `MDB_db`.
    struct Tree: Equatable {
        static let byteCount = 48

        let flags: UInt16
        let depth: Int
        let rowCount: UInt64
        let root: UInt64

        /// `P_INVALID` is the root of an empty tree.
        var isEmpty: Bool { root == .max }

        init(_ bytes: UnsafeRawBufferPointer, at offset: Int) {
            flags = bytes.loadUnaligned(fromByteOffset: offset + 4, as: UInt16.self)
            depth = Int(bytes.loadUnaligned(fromByteOffset: offset + 6, as: UInt16.self))
            rowCount = bytes.loadUnaligned(fromByteOffset: offset + 32, as: UInt64.self)
            root = bytes.loadUnaligned(fromByteOffset: offset + 40, as: UInt64.self)
        }
    }

    /// `MDB_meta`. Pages 0 and 1 each hold one, and commits alternate between them.
    struct Meta: Equatable {
        private static let byteCount = pageHeaderByteCount + 136

        let pageSize: Int
        let freePages: Tree
        /// The list of tables.
        let catalog: Tree
        let lastPage: UInt64
        let transactionID: UInt64

        /// - Returns: Nil if there is no meta page at that offset.
        init?(_ descriptor: Int32, at offset: Int) throws {
            var page = [UInt8](repeating: 0, count: Self.byteCount)
            guard try page.withUnsafeMutableBytes({ try FileLayout.read(descriptor, into: $0, at: offset) }) else {
                return nil
            }
            guard let meta = page.withUnsafeBytes({ Meta($0) }) else { return nil }
            self = meta
        }

        private init?(_ bytes: UnsafeRawBufferPointer) {
            func field<Number: FixedWidthInteger & BitwiseCopyable>(_ offset: Int, as type: Number.Type) -> Number {
                bytes.loadUnaligned(fromByteOffset: pageHeaderByteCount + offset, as: type)
            }
            pageSize = Int(field(24, as: UInt32.self))
            guard bytes.loadUnaligned(fromByteOffset: 10, as: UInt16.self) == PageKind.meta.rawValue,
                field(0, as: UInt32.self) == magic,
                field(4, as: UInt32.self) == 1, (512...32_768).contains(pageSize), pageSize.nonzeroBitCount == 1
            else { return nil }
            freePages = Tree(bytes, at: pageHeaderByteCount + 24)
            catalog = Tree(bytes, at: pageHeaderByteCount + 24 + Tree.byteCount)
            lastPage = field(120, as: UInt64.self)
            transactionID = field(128, as: UInt64.self)
        }

        /// Both meta pages, each nil if it is damaged.
        static func readBoth(_ descriptor: Int32) throws -> (first: Meta?, second: Meta?) {
            let first = try Meta(descriptor, at: 0)
            return (first, try Meta(descriptor, at: first?.pageSize ?? min(Int(getpagesize()), 32_768)))
        }
    }

    private static let magic: UInt32 = 0xBEEF_C0DE

    /// Explains why a file's meta pages cannot be read.
    static func headerDamage(_ descriptor: Int32) throws -> FileDamage {
        // The page header of LMDB 1.0 is eight bytes longer.
        var word: UInt32 = 0
        _ = try withUnsafeMutableBytes(of: &word) { try read(descriptor, into: $0, at: pageHeaderByteCount + 8) }
        return FileDamage(
            word == magic ? "it was written by LMDB 1.0, whose format is not supported" : "its header is unreadable")
    }

    /// - Returns: False if the file ends before the buffer is full, or if the disk cannot read the sector.
    static func read(_ descriptor: Int32, into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(LMDBError)
        -> Bool
    {
        // Retry, since an I/O error may be a transient fault in the storage path.
        for attempt in 0..<4 {
            if attempt > 0 { usleep(250_000) }
            let count = pread(descriptor, buffer.baseAddress, buffer.count, offset)
            if count >= 0 { return count == buffer.count }
            guard errno == EIO || errno == EINTR else { throw .last(during: "read of the data file") }
        }
        return false
    }
}
