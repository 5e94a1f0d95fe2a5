internal import Encodings

extension SecretBytes {
    package convenience init(utf8 text: String) { self.init(count: text.utf8.count) { $0.copyBytes(from: text.utf8) } }

    /// Concatenates a prefix, a secret and a suffix.
    package convenience init(_ prefix: String, _ secret: SecretBytes, _ suffix: String) {
        let prefix = Array(prefix.utf8)
        let suffix = Array(suffix.utf8)
        self.init(count: prefix.count + secret.count + suffix.count) { destination in
            destination.copyBytes(from: prefix)
            secret.withUnsafeBytes {
                UnsafeMutableRawBufferPointer(rebasing: destination[prefix.count...]).copyMemory(from: $0)
            }
            UnsafeMutableRawBufferPointer(rebasing: destination[(prefix.count + secret.count)...]).copyBytes(
                from: suffix)
        }
    }

    package convenience init(joining pieces: [SecretBytes]) {
        self.init(count: pieces.reduce(0) { $0 + $1.count }) { output in
            var cursor = ByteCursor(output)
            for piece in pieces { piece.withUnsafeBytes { cursor.append($0) } }
        }
    }

    package func slice(_ range: Range<Int>) -> SecretBytes {
        withUnsafeBytes { SecretBytes(copying: UnsafeRawBufferPointer(rebasing: $0[range])) }
    }

    /// Replaces ranges, which must not overlap, and keeps every other byte.
    package func replacing(_ edits: [(range: Range<Int>, text: SecretBytes)]) -> SecretBytes {
        var pieces: [SecretBytes] = []
        var position = 0
        for edit in edits.sorted(by: { $0.range.lowerBound < $1.range.lowerBound }) {
            pieces += [slice(position..<edit.range.lowerBound), edit.text]
            position = edit.range.upperBound
        }
        return SecretBytes(joining: pieces + [slice(position..<count)])
    }

    /// The secret as a `String`. This copy is never wiped.
    package var unwipedString: String { withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }
}
