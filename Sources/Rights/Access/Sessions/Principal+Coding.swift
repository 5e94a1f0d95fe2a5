internal import ByteCodec

/// Encodes a caller that is authorized after its call has ended, as `account | access key id | kind | members`. The
/// encoding contains no credentials.
extension Principal {
    private enum KindTag: UInt8 {
        case root = 1
        case user = 2
        case session = 3
        case anonymous = 4
    }

    package func encode() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.write(account)
        bytes.write(accessKeyID)
        switch kind {
        case .root: bytes.write(KindTag.root.rawValue)
        case .user(let user):
            bytes.write(KindTag.user.rawValue)
            for text in [user.id, user.name, user.path] { bytes.write(text) }
        case .session(let session):
            bytes.write(KindTag.session.rawValue)
            bytes.write(session.longTermKey != nil)
            session.encode(to: &bytes)
        case .anonymous: bytes.write(KindTag.anonymous.rawValue)
        }
        return bytes
    }

    /// - Returns: Nil if the bytes were not produced by ``encode()``.
    package static func decode(_ bytes: [UInt8], partition: String) -> Principal? {
        try? ByteReader.decode(bytes.span.bytes) { reader throws(DecodingFailure) -> Principal in
            let account = try reader.text()
            let accessKeyID = try reader.text()
            guard let tag = KindTag(rawValue: try reader.number()) else { throw .unknownValue }
            let kind: Kind
            switch tag {
            case .root: kind = .root
            case .user: kind = .user(User(id: try reader.text(), name: try reader.text(), path: try reader.text()))
            case .session:
                let hasKey = try reader.flag()
                kind = .session(try Session(decoding: &reader, hasKey: hasKey))
            case .anonymous: kind = .anonymous
            }
            return Principal(kind, in: account, accessKeyID: accessKeyID, partition: partition)
        }
    }
}
