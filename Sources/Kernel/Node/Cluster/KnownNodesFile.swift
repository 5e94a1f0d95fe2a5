internal import ByteCodec
internal import ClusterIdentity
internal import Crypto
internal import Keyring
package import State

/// The on-disk list of the nodes that this node last knew. It supplies peer addresses before the node's own state does.
/// The file is a list of encoded ``NodeRecord``s.
package enum KnownNodesFile {
    private static let magic = Array("conclave-nodes-1\n".utf8)

    package static func write(_ nodes: [NodeRecord], to path: String) throws {
        var bytes = magic
        for node in nodes { bytes.write(field: node.encode(), length: .uint32) }
        try PrivateFile.write(bytes.span.bytes, to: path)
    }

    /// - Throws: ``NodeProblem`` if the file is damaged.
    package static func read(_ path: String) throws -> [NodeRecord] {
        guard PrivateFile.exists(path) else { return [] }
        let content = try PrivateFile.read(path)
        do throws(DecodingFailure) {
            return try ByteReader.decode(content.bytes) { reader throws(DecodingFailure) in
                try reader.expect(magic)
                var nodes: [NodeRecord] = []
                while !reader.isAtEnd {
                    nodes.append(try NodeRecord(decoding: try reader.take(try reader.count(.uint32)).bytes))
                }
                return nodes
            }
        } catch {
            throw NodeProblem(description: "'\(path)' is damaged; \(NodeIdentity.replacementAdvice)")
        }
    }
}
