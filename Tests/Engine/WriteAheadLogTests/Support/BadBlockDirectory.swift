import SimulatedDisk

@testable import WriteAheadLog

/// A directory in which every read of one byte fails, as it does on a bad sector.
struct BadBlockDirectory: LogDirectory {
    final class File: LogFile {
        let base: SimulatedDirectory.File
        let badOffset: Int?

        init(_ base: SimulatedDirectory.File, badOffset: Int? = nil) {
            self.base = base
            self.badOffset = badOffset
        }

        var byteCount: Int { base.byteCount }

        func read(at offset: Int, byteCount: Int) throws(FileFault) -> [UInt8] {
            if let badOffset, (offset..<offset + byteCount).contains(badOffset) { throw .unreadable }
            return try base.read(at: offset, byteCount: byteCount)
        }

        func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(FileFault) {
            try base.write(bytes, at: offset)
        }
        func sync() throws(FileFault) { try base.sync() }
    }

    let base: SimulatedDirectory
    let badName: String
    let badOffset: Int

    func open(_ name: String) throws(FileFault) -> File {
        File(try base.open(name), badOffset: name == badName ? badOffset : nil)
    }
    func create(_ name: String, byteCount: Int) throws(FileFault) -> File {
        File(try base.create(name, byteCount: byteCount))
    }
    func names() throws(FileFault) -> [String] { try base.names() }
    func rename(_ name: String, to newName: String) throws(FileFault) { try base.rename(name, to: newName) }
    func remove(_ name: String) throws(FileFault) { try base.remove(name) }
    func sync() throws(FileFault) { try base.sync() }
}
