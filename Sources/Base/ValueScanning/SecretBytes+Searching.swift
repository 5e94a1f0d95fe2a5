package import Crypto
package import Encodings
internal import Glibc

/// Compares values without copying them into memory that is not wiped. The comparisons do not take constant time.
extension SecretBytes {
    /// The bytes without a UTF-8 byte order mark, and without whitespace at either end.
    package var trimmed: SecretBytes {
        withoutByteOrderMark.withUnsafeBytes { bytes in
            var rest = bytes.drop { $0.isSpaceOrLineBreak }
            while rest.last?.isSpaceOrLineBreak == true { rest = rest.dropLast() }
            return rest.count == count ? self : SecretBytes(rest)
        }
    }

    /// Returns what `write` makes of the bytes.
    ///
    /// - Parameter capacity: The most that it writes, if that is more than it reads.
    package func rewritten(capacity: Int? = nil, _ write: (UnsafeRawBufferPointer, inout ByteCursor) -> Void)
        -> SecretBytes
    {
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: capacity ?? count, alignment: 1)
        defer {
            wipe(buffer)
            buffer.deallocate()
        }
        var output = ByteCursor(buffer)
        withUnsafeBytes { write($0, &output) }
        return SecretBytes(UnsafeRawBufferPointer(buffer).prefix(output.count))
    }

    package func hasSameBytes(as other: SecretBytes) -> Bool {
        count == other.count
            && withUnsafeBytes { bytes in
                other.withUnsafeBytes { other in
                    guard let start = bytes.baseAddress, let otherStart = other.baseAddress else { return true }
                    return memcmp(start, otherStart, count) == 0
                }
            }
    }

    /// Uses the Knuth-Morris-Pratt algorithm, which takes linear time also for repetitive values.
    package func contains(_ part: SecretBytes) -> Bool {
        guard part.count <= count else { return false }
        return withUnsafeBytes { bytes in
            part.withUnsafeBytes { part in
                guard let start = bytes.baseAddress, let firstByte = part.first else { return true }
                // Entry `n` is the length of the longest proper prefix of `part[...n]` that is also its suffix.
                var borders = [0]
                func extend(_ length: Int, by byte: UInt8) -> Int {
                    var length = length
                    while length > 0, part[length] != byte { length = borders[length - 1] }
                    return part[length] == byte ? length + 1 : 0
                }
                var (index, length) = (0, 0)
                while index < bytes.count, length < part.count {
                    if length == 0 {
                        guard let next = memchr(start + index, CInt(firstByte), bytes.count - index) else { break }
                        index = UnsafeRawPointer(next) - start
                    }
                    length = extend(length, by: bytes[index])
                    if length > borders.count { borders.append(extend(borders[length - 2], by: part[length - 1])) }
                    index += 1
                }
                return length == part.count
            }
        }
    }

    package func split(whereSeparator isSeparator: (UInt8) -> Bool) -> [SecretBytes] {
        withUnsafeBytes {
            $0.split(omittingEmptySubsequences: false, whereSeparator: isSeparator).map(SecretBytes.init)
        }
    }

    package convenience init(_ slice: Slice<UnsafeRawBufferPointer>) {
        self.init(copying: UnsafeRawBufferPointer(rebasing: slice))
    }

    package func contains(byte: UInt8) -> Bool {
        withUnsafeBytes { bytes in bytes.baseAddress.flatMap { memchr($0, CInt(byte), bytes.count) } != nil }
    }
}
