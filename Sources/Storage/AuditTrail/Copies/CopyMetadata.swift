internal import AuditRecords
internal import ByteCodec
internal import Crypto
internal import Files

/// The file `begins` of an audit trail's copy: `keyed hash (32) | first record (8) | head (24) | accepted losses`.
///
/// It distinguishes files that the holder deleted from files that are missing, and keeps a deleted copy from being
/// fetched again.
struct CopyMetadata: Equatable {
    var firstRecord: UInt64 = 1
    /// The copy's head when this file was written. Used only if no record is left.
    var head = ChainHead.empty
    /// The first record of each range that an operator has accepted as permanently lost, so that verification no longer
    /// reports it.
    var acceptedLossStarts: [UInt64] = []

    private static func path(in directory: TrailDirectory) -> String { directory.path + "/begins" }

    func write(in directory: TrailDirectory) throws {
        var body: [UInt8] = []
        body.write(firstRecord)
        head.write(to: &body)
        for record in acceptedLossStarts { body.write(record) }
        let bytes = Self.authenticator(body, directory.key) + body
        _ = try DurableFile.makeDirectory(directory.path)
        try DurableFile.write(bytes.span.bytes, to: Self.path(in: directory))
    }

    /// - Returns: Nil if the file is missing or fails authentication.
    static func read(in directory: TrailDirectory) throws -> CopyMetadata? {
        guard let bytes = try TrailFileHandle(path(in: directory))?.read(64 << 10),
            case let body = Array(bytes.dropFirst(Digest.byteCount)),
            bytes.starts(with: authenticator(body, directory.key))
        else { return nil }
        return try ByteReader.decode(body.span.bytes) { reader throws(DecodingFailure) in
            var metadata = CopyMetadata(firstRecord: try reader.number(), head: try ChainHead(from: &reader))
            while !reader.isAtEnd { metadata.acceptedLossStarts.append(try reader.number()) }
            return metadata
        }
    }

    private static func authenticator(_ body: [UInt8], _ key: HMACKey) -> [UInt8] {
        let purpose = Array("mark of a copy:".utf8)
        return key.authenticate(purpose.span.bytes, body.span.bytes).bytes
    }
}
