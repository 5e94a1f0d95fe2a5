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

    /// The secret as a `String`. This copy is never wiped.
    package var unwipedString: String { withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }
}
