internal import ByteCodec
internal import Crypto
internal import State

/// A request from the home region of the accounts to a region that it shares them with.
enum AccountsRequest: PlaintextMessage, Sendable {
    /// A heartbeat that checks whether the session is still valid. The session ends when the follower's operator
    /// changes which accounts follow. The response is empty.
    case check
    /// The response is a list of ``AccountSummary``, or nil if the region does not follow.
    case announce(AccountsHome)
    /// The response is a list of ``RowDigest``: one page of the account's rows after the given key.
    case list(AccountID, after: [UInt8])
    /// The response is a flag: whether the account follows the home region.
    case store(AccountID, PlaintextAccountPart)

    /// Numbers are never reused.
    private enum Tag: UInt8 {
        case check = 1
        case announce = 2
        case list = 3
        case store = 4
    }

    func encode() -> SecretBytes { encodeAsSecretBytes() }

    func write(to writer: inout some ByteWriter) {
        switch self {
        case .check: writer.write(Tag.check.rawValue)
        case .announce(let home):
            writer.write(Tag.announce.rawValue)
            writer.write(home)
        case .list(let account, let key):
            writer.write(Tag.list.rawValue)
            writer.write(account.description)
            writer.write(field: key)
        case .store(let account, let part):
            writer.write(Tag.store.rawValue)
            writer.write(account.description)
            writer.write(part)
        }
    }

    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            guard let tag = Tag(rawValue: try reader.number()) else { throw .unknownValue }
            switch tag {
            case .check: return .check
            case .announce: return .announce(try reader.accountsHome())
            case .list:
                return .list(try reader.accountNumber(), after: try reader.field(max: StateLimits.identityKeyBytesMax))
            case .store: return .store(try reader.accountNumber(), try reader.plaintextAccountPart())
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

    mutating func accountNumber() throws(DecodingFailure) -> AccountID {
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
