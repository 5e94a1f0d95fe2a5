internal import CZlib
internal import CommandLine

/// The gzip format (RFC 1952) of the archive's objects.
enum Gzip {
    static func compress(_ uncompressed: [UInt8]) throws -> [UInt8] {
        let outOfMemoryError = CommandFailure("there is no memory to compress the records")
        // Allocated on the heap because zlib keeps a pointer to the stream.
        let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        defer { stream.deallocate() }
        stream.initialize(to: z_stream())
        // Adding 16 to the window bits selects the gzip header (zlib.h, deflateInit2).
        guard
            deflateInit2_(
                stream, Z_BEST_SPEED, Z_DEFLATED, 15 + 16, 8, Z_DEFAULT_STRATEGY, ZLIB_VERSION,
                CInt(MemoryLayout<z_stream>.size)) == Z_OK
        else { throw outOfMemoryError }
        defer { deflateEnd(stream) }
        let capacity = Int(deflateBound(stream, uLong(uncompressed.count)))
        return try [UInt8](unsafeUninitializedCapacity: capacity) { output, count in
            try uncompressed.withUnsafeBufferPointer { input in
                stream.pointee.next_in = UnsafeMutablePointer(mutating: input.baseAddress)
                stream.pointee.avail_in = uInt(input.count)
                stream.pointee.next_out = output.baseAddress
                stream.pointee.avail_out = uInt(capacity)
                guard deflate(stream, Z_FINISH) == Z_STREAM_END else { throw outOfMemoryError }
            }
            count = Int(stream.pointee.total_out)
        }
    }

    /// - Returns: Nil unless `compressed` is exactly one gzip member with a correct checksum, and holds at most
    ///   `byteCountMax` bytes.
    static func decompress(_ compressed: [UInt8], byteCountMax: Int) -> [UInt8]? {
        // A member ends with the size of its content, in little-endian order. zlib checks that size.
        let size = compressed.suffix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
        guard size <= byteCountMax, let inputCount = uInt(exactly: compressed.count) else { return nil }
        let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        defer { stream.deallocate() }
        stream.initialize(to: z_stream())
        guard inflateInit2_(stream, 15 + 16, ZLIB_VERSION, CInt(MemoryLayout<z_stream>.size)) == Z_OK else {
            return nil
        }
        defer { inflateEnd(stream) }
        var isComplete = false
        let content = [UInt8](unsafeUninitializedCapacity: size + 1) { output, count in
            compressed.withUnsafeBufferPointer { input in
                stream.pointee.next_in = UnsafeMutablePointer(mutating: input.baseAddress)
                stream.pointee.avail_in = inputCount
                stream.pointee.next_out = output.baseAddress
                stream.pointee.avail_out = uInt(size + 1)
                isComplete = inflate(stream, Z_FINISH) == Z_STREAM_END && stream.pointee.avail_in == 0
            }
            count = Int(stream.pointee.total_out)
        }
        return isComplete ? content : nil
    }
}
