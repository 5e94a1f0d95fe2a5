internal import Crypto

/// A Bloom filter of the four-byte pieces of a value's texts. It rules out nearly every value that lacks a password,
/// so that a search decrypts only the others, and the node keeps no value in memory.
struct ValueFilter: Sendable {
    /// Some passwords, prepared for ``ValueFilter/mayContain(anyOf:)``.
    struct Query: Sendable {
        fileprivate static let probeCount = 8

        /// `probeCount` hashes for each password.
        fileprivate let hashes: SecretBytes
        fileprivate let passwordCount: Int
        fileprivate let hasPasswordWithoutPiece: Bool

        init(_ passwords: [SecretBytes]) {
            passwordCount = passwords.count
            hasPasswordWithoutPiece = passwords.contains { $0.count < pieceLength }
            hashes = SecretBytes(count: max(byteCountMin, passwords.count * Self.probeCount * 4)) { output in
                for (number, password) in passwords.enumerated() where password.count >= pieceLength {
                    for probe in 0..<Self.probeCount {
                        let offset = probe * (password.count - pieceLength) / (Self.probeCount - 1)
                        output.storeBytes(
                            of: password.withUnsafeBytes { hash(ofPieceAt: offset, in: $0) },
                            toByteOffset: (number * Self.probeCount + probe) * 4, as: UInt32.self)
                    }
                }
            }
        }
    }

    private static let pieceLength = 4
    /// Smaller buffers would take locked memory, which is scarce and meant for keys.
    private static let byteCountMin = 128
    private static let byteCountMax = 16_384

    private let bits: SecretBytes

    init(_ texts: [SecretBytes]) {
        let textLength = texts.reduce(0) { $0 + $1.count }
        var byteCount = Self.byteCountMin
        while byteCount < min(textLength / 2, Self.byteCountMax) { byteCount *= 2 }
        bits = SecretBytes(count: byteCount) { bits in
            for text in texts where text.count >= Self.pieceLength {
                text.withUnsafeBytes { text in
                    for offset in 0...text.count - Self.pieceLength {
                        let hash = Self.hash(ofPieceAt: offset, in: text)
                        bits[Int(hash >> 3) & (byteCount - 1)] |= 1 << (hash & 7)
                    }
                }
            }
        }
    }

    func mayContain(anyOf query: Query) -> Bool {
        if query.hasPasswordWithoutPiece { return true }
        return bits.withUnsafeBytes { bits in
            query.hashes.withUnsafeBytes { hashes in
                (0..<query.passwordCount).contains { number in
                    (number * Query.probeCount..<(number + 1) * Query.probeCount).allSatisfy {
                        let hash = hashes.loadUnaligned(fromByteOffset: $0 * 4, as: UInt32.self)
                        return bits[Int(hash >> 3) & (bits.count - 1)] & 1 << (hash & 7) != 0
                    }
                }
            }
        }
    }

    private static func hash(ofPieceAt offset: Int, in text: UnsafeRawBufferPointer) -> UInt32 {
        UInt32((UInt64(text.loadUnaligned(fromByteOffset: offset, as: UInt32.self)) &* 0x9E37_79B9_7F4A_7C15) >> 47)
    }
}
