extension SecretBytes {
    package convenience init(utf8 text: String) { self.init(count: text.utf8.count) { $0.copyBytes(from: text.utf8) } }

    /// Concatenates a prefix, a secret and a suffix.
    package convenience init(_ before: String, _ secret: SecretBytes, _ after: String) {
        let before = Array(before.utf8)
        let after = Array(after.utf8)
        self.init(count: before.count + secret.count + after.count) { destination in
            destination.copyBytes(from: before)
            secret.withUnsafeBytes {
                UnsafeMutableRawBufferPointer(rebasing: destination[before.count...]).copyMemory(from: $0)
            }
            UnsafeMutableRawBufferPointer(rebasing: destination[(before.count + secret.count)...]).copyBytes(
                from: after)
        }
    }

    /// The secret as a `String`. This copy is never wiped.
    package var revealed: String { withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }
}
