import CLMDB
import Glibc
import Synchronization

/// Sizes of the memory map.
enum MapSize {
    /// LMDB wants a multiple of the system's page; this one is a multiple of every page size in use.
    private static let granularity = 64 << 10

    /// After `ENOMEM`, opening halves the map and growth halves its increment, down to this size.
    static let fallbackMin = 16 << 20

    /// The process's `ulimit -v` in bytes, or nil if it has none.
    private static var addressSpaceLimit: UInt? {
        var limit = rlimit(rlim_cur: .max, rlim_max: .max)
        getrlimit(__rlimit_resource_t(RLIMIT_AS.rawValue), &limit)
        return limit.rlim_cur == .max ? nil : limit.rlim_cur
    }

    /// The most that a map takes before its data needs more: an eighth of the process's address space. That leaves room
    /// for the heap, and for the further maps of a compaction, a drill and a growth.
    static var addressSpaceShare: Int {
        var limit = addressSpaceLimit ?? .max
        // Stacks lie near the top of the address space, which has only 39 bits on some arm64 kernels.
        let stackAddress = withUnsafePointer(to: &limit) { UInt(bitPattern: $0) }
        return rounded(Int(min(limit, UInt.max >> stackAddress.leadingZeroBitCount) / 8))
    }

    /// The next valid size that is not below `bytes`.
    static func rounded(_ bytes: Int) -> Int {
        precondition(bytes > 0, "a map has a size")
        let whole = bytes / granularity * granularity
        return whole == bytes || whole > Int.max - granularity ? whole : whole + granularity
    }

    /// How much address space must be free beside the current map before that is replaced.
    ///
    /// Under `ulimit -v` only the total counts, so this is the increment, and as much again for the heap. Otherwise a
    /// contiguous range is what may be missing, so it is the whole size.
    static func trialSize(from current: Int, to size: Int) -> Int {
        guard addressSpaceLimit != nil, size > current else { return size }
        return 2 * min(size - current, size / 2)
    }
}

extension Environment {
    /// Makes the map at least that large, in bytes; does nothing when it is already.
    ///
    /// Waits for the writer and for all transactions of this process; new ones wait meanwhile. The file records the
    /// size with the next commit.
    ///
    /// - Throws: ``LMDBError/Code/mapFull`` when the configuration does not allow the size, or `ENOMEM` when the
    ///   process has no such range of addresses; the map is as before then.
    /// - Precondition: This thread is not inside a transaction of this environment.
    public func growMap(toAtLeast bytes: Int) throws(LMDBError) {
        gate.enterWrite()
        defer { gate.leaveWrite() }
        let current = mapSize.load(ordering: .relaxed)
        guard bytes > current else { return }
        let size = MapSize.rounded(bytes)
        guard size <= mapSizeBytesMax else { throw LMDBError(.mapFull, during: "map growth") }
        if let error = gate.withoutTransactions({ remap(to: size) }) { throw error }
    }

    /// Begins a transaction of a bulk load, which cannot be repeated if the map fills up. Grows the map first, unless
    /// it has ample room for rows of `byteCount` bytes with their checksums and page overhead.
    public func beginBatch(byteCount: Int) throws -> WriteTransaction {
        let needed = min(try statistics().usedBytes + 16 * byteCount, mapSizeBytesMax)
        while case let size = mapSize.load(ordering: .relaxed), size < needed { try growMap(after: size) }
        return try beginWrite()
    }

    /// Takes over the size that another process gave the file (`MDB_MAP_RESIZED`).
    func adoptMapSize() throws(LMDBError) {
        guard !gate.isReading, !gate.isWriting else { throw LMDBError(.mapResized, during: "begin read") }
        gate.enterWrite()
        defer { gate.leaveWrite() }
        if let error = gate.withoutTransactions({ remap(to: nil) }) { throw error }
    }

    /// Grows the map after a transaction has met its end at the size of `current` bytes. Doubles it, so that growth is
    /// rare, or adds less if address space is short.
    /// - Throws: ``LMDBError/Code/mapFull`` when it is as large as it may be, or `ENOMEM`.
    public func growMap(after current: Int) throws(LMDBError) {
        guard current < mapSizeBytesMax else { throw LMDBError(.mapFull, during: "map growth") }
        var increment = min(current, mapSizeBytesMax - current)
        while true {
            do throws(LMDBError) { return try growMap(toAtLeast: current + increment) } catch {
                increment /= 2
                let isRetryable = error.code == .system(ENOMEM) && !isMapLost.load(ordering: .relaxed)
                guard isRetryable, increment >= MapSize.fallbackMin else { throw error }
            }
        }
    }

    /// Changes the map. Called while no transaction runs.
    /// - Parameter size: nil for the size in the file.
    func remap(to size: Int?) -> LMDBError? {
        do throws(LMDBError) {
            let size = if let size { size } else { try FileCheck.recordedMapSize(dataFile) }
            // LMDB gives the old map up before it asks for the new one, and cannot go on without. So try first.
            let trialSize = MapSize.trialSize(from: mapSize.load(ordering: .relaxed), to: size)
            guard let trial = mmap(nil, trialSize, PROT_READ, MAP_SHARED, dataFile, 0), trial != MAP_FAILED else {
                throw .last(during: "map growth")
            }
            munmap(trial, trialSize)
            let status = mdb_env_set_mapsize(environment, size)
            guard status == MDB_SUCCESS else {
                isMapLost.store(true, ordering: .relaxed)
                areWritesLost.store(true, ordering: .relaxed)
                throw error(status: status, during: "map growth")
            }
        } catch {
            return error
        }
        var information = MDB_envinfo()
        mdb_env_info(environment, &information)
        mapSize.store(information.me_mapsize, ordering: .relaxed)
        return nil
    }
}
