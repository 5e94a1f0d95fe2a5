internal import CZlib
internal import CZstd

/// The compression format of a closed file. The raw value is the file's magic prefix.
package enum TrailCompression: String, Sendable {
    /// RFC 1950. Only read: releases before 0.8.0 wrote it.
    case zlib = "conclave-packed1"
    /// RFC 8878. Takes a quarter of zlib's time and produces smaller files.
    case zstd = "conclave-packed2"

    /// - Returns: The bytes in the format ``zstd``, or nil if memory runs out.
    static func compress(_ plain: UnsafeRawBufferPointer) -> [UInt8]? {
        guard let context = ZSTD_createCCtx() else { return nil }
        defer { ZSTD_freeCCtx(context) }
        // Finds the matches of level 1, but skips the entropy coding of literals, which are mostly random IDs and
        // hashes.
        ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, -1)
        ZSTD_CCtx_setParameter(context, ZSTD_c_hashLog, 14)
        ZSTD_CCtx_setParameter(context, ZSTD_c_minMatch, 7)
        let capacity = ZSTD_compressBound(plain.count)
        let compressed = [UInt8](unsafeUninitializedCapacity: capacity) { buffer, count in
            let length = ZSTD_compress2(context, buffer.baseAddress, capacity, plain.baseAddress, plain.count)
            if ZSTD_isError(length) == 0 { count = length }
        }
        return compressed.isEmpty ? nil : compressed
    }

    /// Decompresses as much as possible, even of a damaged stream. The hash chain shows whether the result is complete
    /// and correct.
    func decompress(_ compressed: [UInt8], byteCountMax: Int) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: byteCountMax) { buffer, count in
            switch self {
            case .zlib:
                var length = uLongf(byteCountMax)
                uncompress(buffer.baseAddress, &length, compressed, uLong(compressed.count))
                count = Int(length)
            case .zstd:
                var output = ZSTD_outBuffer(dst: buffer.baseAddress, size: byteCountMax, pos: 0)
                compressed.withUnsafeBytes { Self.decompressBlocks($0, to: &output) }
                count = output.pos
            }
        }
    }

    /// Decompresses one block per call, since a failing call produces no output. Each call gets the number of bytes
    /// that the previous call requested (zstd.h, "Streaming decompression").
    private static func decompressBlocks(_ compressed: UnsafeRawBufferPointer, to output: inout ZSTD_outBuffer) {
        guard let context = ZSTD_createDStream() else { return }
        defer { ZSTD_freeDStream(context) }
        var input = ZSTD_inBuffer(src: compressed.baseAddress, size: 0, pos: 0)
        var nextInputByteCount = ZSTD_initDStream(context)
        while nextInputByteCount > 0, ZSTD_isError(nextInputByteCount) == 0, input.pos < compressed.count,
            output.pos < output.size
        {
            input.size = min(input.pos + nextInputByteCount, compressed.count)
            nextInputByteCount = ZSTD_decompressStream(context, &output, &input)
        }
    }
}
