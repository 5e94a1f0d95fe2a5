internal import Crypto
internal import Encodings
internal import Glibc
internal import ValueScanning

/// A suffix array, which answers many searches of the same texts without scanning them each time.
struct SubstringIndex: Sendable {
    /// Suffixes are ordered by this many bytes, so that a repetitive text takes no longer to sort.
    private static let keyLength = 64

    /// The texts, each followed by `keyLength` bytes of 0xFF, which no text has.
    private let joined: SecretBytes
    private let sortedOffsets: [Int32]
    private let textLengthMax: Int

    init(_ texts: [SecretBytes]) {
        textLengthMax = texts.map(\.count).max() ?? 0
        joined = SecretBytes(count: texts.reduce(0) { $0 + $1.count + Self.keyLength }) { buffer in
            var output = ByteCursor(buffer)
            for text in texts {
                text.withUnsafeBytes { output.append($0) }
                output.append(count: Self.keyLength) { $0.initializeMemory(as: UInt8.self, repeating: 0xFF) }
            }
        }
        sortedOffsets = joined.withUnsafeBytes { bytes in
            guard let start = bytes.baseAddress, !bytes.isEmpty else { return [] }
            var suffixes = (0...bytes.count - Self.keyLength).map { start + $0 }
            qsort(&suffixes, suffixes.count, MemoryLayout<UnsafeRawPointer>.stride) { left, right in
                guard let left, let right else { return 0 }
                return memcmp(
                    left.load(as: UnsafeRawPointer.self), right.load(as: UnsafeRawPointer.self),
                    SubstringIndex.keyLength)
            }
            return suffixes.map { Int32($0 - start) }
        }
    }

    /// Whether one of the texts has `part`. A long part counts if each of its overlapping pieces of 64 bytes occurs.
    func contains(_ part: SecretBytes) -> Bool {
        part.count <= textLengthMax
            && part.withUnsafeBytes { bytes in
                stride(from: 0, to: bytes.count, by: Self.keyLength / 2).allSatisfy {
                    contains(key: bytes.part($0..<min($0 + Self.keyLength, bytes.count)))
                }
            }
    }

    private func contains(key: UnsafeRawBufferPointer) -> Bool {
        joined.withUnsafeBytes { bytes in
            guard let start = bytes.baseAddress, let keyStart = key.baseAddress else { return false }
            var (low, high) = (0, sortedOffsets.count)
            while low < high {
                let middle = (low + high) / 2
                let order = memcmp(start + Int(sortedOffsets[middle]), keyStart, key.count)
                if order == 0 { return true }
                if order < 0 { low = middle + 1 } else { high = middle }
            }
            return false
        }
    }
}
