internal import Glibc

extension LogFile {
    /// The size of the buffer through which the empty part of a segment is read.
    static var scanByteCount: Int { 64 << 10 }

    /// Returns a segment's bytes from `start` on, without most of the zeros at its end. Every byte is read, and the
    /// result has every record that the whole file has, even one that lies far behind the others or ends in zeros.
    ///
    /// - Parameter start: A multiple of 8, like the offset of every record.
    /// - Parameter minimumEnd: The result reaches at least this offset of the file.
    func readUsedBytes(from start: Int, through minimumEnd: Int = 0) throws(FileFault) -> [UInt8] {
        guard byteCount - start > Self.scanByteCount else { return try read(at: start, byteCount: byteCount - start) }
        // The last fields of a record's header may be zero.
        let end = min(byteCount, max(minimumEnd, try endOfData(from: start) + Record.headerByteCount))
        var bytes = try read(at: start, byteCount: end - start)
        guard end < byteCount else { return bytes }
        let recordsEnd = bytes.withUnsafeBytes { Self.endOfRecords(in: $0, limit: byteCount - start) }
        bytes.append(contentsOf: repeatElement(0, count: max(0, recordsEnd - bytes.count)))
        return bytes
    }

    /// Returns an offset behind which the file has only zeros. Reads forwards, so that the system reads ahead.
    private func endOfData(from start: Int) throws(FileFault) -> Int {
        let zeros = [UInt8](repeating: 0, count: Self.scanByteCount)
        var end = start
        for offset in stride(from: start, to: byteCount, by: Self.scanByteCount) {
            let chunk = try read(at: offset, byteCount: min(Self.scanByteCount, byteCount - offset))
            if memcmp(chunk, zeros, chunk.count) != 0 { end = offset + chunk.count }
        }
        return end
    }

    /// Returns the furthest end, up to `limit`, that anything in `bytes` claims which looks like a record's header.
    private static func endOfRecords(in bytes: UnsafeRawBufferPointer, limit: Int) -> Int {
        var end = 0
        for offset in stride(from: 0, through: bytes.count - Record.headerByteCount, by: 8) {
            // A header has a kind, and two zero bytes behind its flags. Testing that first is faster than decoding.
            guard bytes[offset + 6] == 0, bytes[offset + 7] == 0, bytes[offset + 4] != 0,
                let record = Record.header(at: offset, in: bytes), offset + record.byteCount <= limit
            else { continue }
            end = max(end, offset + record.byteCount)
        }
        return end
    }
}
