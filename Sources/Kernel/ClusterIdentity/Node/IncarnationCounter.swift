internal import ByteCodec
internal import Crypto
internal import Keyring
package import Raft

/// Counts a node's starts on disk, so that each start gets a unique incarnation number.
package enum IncarnationCounter {
    private static let magic = "conclave-incarnation-1"

    /// Returns this process's incarnation number: 1 at the first start, then one more at each restart. The number is
    /// durable before it is returned, so it is never reused. Call this once per process, with the data directory
    /// locked.
    ///
    /// - Throws: `KeyringError.file` with a message. A damaged file also throws, because restarting at 1 would repeat
    ///   numbers.
    package static func next(path: String) throws -> Incarnation {
        let number = PrivateFile.exists(path) ? try read(path) + 1 : 1
        try PrivateFile.write(encode(number).span.bytes, to: path)
        return Incarnation(number)
    }

    /// Throws if the file would stop a start.
    package static func check(path: String) throws {
        if PrivateFile.exists(path) { _ = try read(path) }
    }

    /// Rewrites the file of a running node, unless it has the node's number or a higher one. Returns whether it did.
    package static func repair(path: String, current: Incarnation) throws -> Bool {
        if let stored = try? read(path), stored >= current.raw { return false }
        try PrivateFile.write(encode(current.raw).span.bytes, to: path)
        return true
    }

    /// Encodes the magic and the number, followed by a checksum.
    private static func encode(_ number: UInt64) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.write(magic, length: .uint32)
        bytes.write(number)
        return bytes + SHA256.hash(bytes.span.bytes).bytes
    }

    private static func read(_ path: String) throws -> UInt64 {
        let content = try PrivateFile.read(path).withUnsafeBytes { [UInt8]($0) }
        let number = try? ByteReader.decode(content.span.bytes) { reader throws(DecodingFailure) in
            defer { reader.skipRest() }
            try reader.skipField(length: .uint32)
            return try reader.number(UInt64.self)
        }
        guard let number, number < .max, content == encode(number) else {
            throw KeyringError.file(
                "'\(path)' is damaged; the node needs it to count its restarts: \(NodeIdentity.replacementAdvice)")
        }
        return number
    }
}
