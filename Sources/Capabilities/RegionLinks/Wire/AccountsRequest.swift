internal import ByteCodec
internal import Crypto
internal import Replicas
internal import State

/// A request from the home region of the accounts to a region that it shares them with.
enum AccountsRequest: PlaintextMessage, Sendable {
    /// Checks whether the session is still valid. The session ends when the receiving region's operator changes which
    /// accounts follow the home region. The response is empty.
    case heartbeat
    /// Announces the home region. The response is a list of ``AccountSummary``, or nil if the receiver does not follow
    /// that region.
    case announceHome(AccountsHome)
    /// Requests one page of the account's row digests, after the given key. The response is a list of ``RowDigest``.
    case listRowDigests(AccountID, after: [UInt8])
    /// Sends changed rows and root keys. The response is a flag: whether the account follows the home region.
    case storePart(AccountID, PlaintextAccountPart)

    /// Numbers are never reused.
    private enum Tag: UInt8 {
        case heartbeat = 1
        case announceHome = 2
        case listRowDigests = 3
        case storePart = 4
    }

    func encode() -> SecretBytes { encodeAsSecretBytes() }

    func write(to writer: inout some ByteWriter) {
        switch self {
        case .heartbeat: writer.write(Tag.heartbeat.rawValue)
        case .announceHome(let home):
            writer.write(Tag.announceHome.rawValue)
            writer.write(home)
        case .listRowDigests(let account, let key):
            writer.write(Tag.listRowDigests.rawValue)
            writer.write(account.description)
            writer.write(field: key)
        case .storePart(let account, let part):
            writer.write(Tag.storePart.rawValue)
            writer.write(account.description)
            writer.write(part)
        }
    }

    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            guard let tag = Tag(rawValue: try reader.number()) else { throw .unknownValue }
            switch tag {
            case .heartbeat: return .heartbeat
            case .announceHome: return .announceHome(try reader.accountsHome())
            case .listRowDigests:
                return .listRowDigests(
                    try reader.accountID(), after: try reader.field(max: StateLimits.identityKeyBytesMax))
            case .storePart: return .storePart(try reader.accountID(), try reader.plaintextAccountPart())
            }
        }
    }
}

/// An `AccountPart` in transit between two regions, with its access key secrets in plaintext.
struct PlaintextAccountPart: Sendable {
    struct Row: Sendable {
        var key: [UInt8]
        /// The row as `SharedRow` encodes it, without secrets; nil deletes the row.
        var content: [UInt8]?
        /// The secrets of the row's access keys, in order.
        var secrets: [SecretBytes]
    }

    struct RootKey: Sendable {
        var id: String
        var isActive: Bool
        var secret: SecretBytes
    }

    var isFirst: Bool
    var isLast: Bool
    var rows: [Row]
    var rootKeys: [RootKey]
}

extension ByteWriter {
    fileprivate mutating func write(_ part: PlaintextAccountPart) {
        write(part.isFirst)
        write(part.isLast)
        write(list: part.rows) {
            $0.write(field: $1.key)
            $0.write(optional: $1.content) { $0.write(field: $1) }
            $0.write(list: $1.secrets) { $0.write(field: $1.bytes) }
        }
        write(list: part.rootKeys) {
            $0.write($1.id)
            $0.write($1.isActive)
            $0.write(field: $1.secret.bytes)
        }
    }
}

extension ByteReader {
    /// Maximum size of an access key ID or secret. Matches the limit of the log format.
    private static let keyBytesMax = 128

    mutating func accountID() throws(DecodingFailure) -> AccountID {
        guard let account = AccountID(try text()), account != .nobody else { throw .malformedText }
        return account
    }

    mutating func accessKeyID() throws(DecodingFailure) -> String {
        let id = try text(max: Self.keyBytesMax)
        guard !id.isEmpty else { throw .malformedText }
        return id
    }

    private mutating func secret() throws(DecodingFailure) -> SecretBytes {
        SecretBytes(copying: try take(try count(max: Self.keyBytesMax)))
    }

    fileprivate mutating func plaintextAccountPart() throws(DecodingFailure) -> PlaintextAccountPart {
        let max = StateLimits.identityRowsPerChangeMax
        return PlaintextAccountPart(
            isFirst: try flag(), isLast: try flag(),
            rows: try list(max: max) { reader throws(DecodingFailure) in
                PlaintextAccountPart.Row(
                    key: try reader.field(max: StateLimits.identityKeyBytesMax),
                    content: try reader.optional { reader throws(DecodingFailure) in try reader.field() },
                    secrets: try reader.list(max: max) { reader throws(DecodingFailure) in try reader.secret() })
            },
            rootKeys: try list(max: max) { reader throws(DecodingFailure) in
                PlaintextAccountPart.RootKey(
                    id: try reader.accessKeyID(), isActive: try reader.flag(), secret: try reader.secret())
            })
    }
}
