internal import ByteCodec
internal import Crypto
internal import Replicas
internal import State

/// A request between regions that share accounts. The home sends it, unless a case says otherwise.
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

    /// From any region. The response is a flag: whether the receiver shares accounts with the sender.
    case mergeRevocations([KeyRevocation])
    /// Lists the home's active root keys, after it has sent every account once. The response is empty.
    case retainRootKeys([RootKeyIDs], isLast: Bool)
    /// From a following region to its home. The response is an optional ``AccountsHome``; see ``HomeCheck``.
    case checkHome(promotionEpoch: UInt32)

    typealias RootKeyIDs = (account: AccountID, ids: [String])
    /// Maximum number of accounts in ``retainRootKeys(_:isLast:)``.
    static let accountCountMax = 500

    /// Numbers are never reused.
    private enum Tag: UInt8 {
        case heartbeat = 1
        case announceHome = 2
        case listRowDigests = 3
        case storePart = 4
        case storeVersionedPart = 5
        case mergeRevocations = 6
        case retainRootKeys = 7
        case checkHome = 8
    }

    func encode() -> SecretBytes { encodeAsSecretBytes() }

    func write(to writer: inout some ByteWriter) {
        switch self {
        case .heartbeat: writer.write(Tag.heartbeat.rawValue)
        case .announceHome(let home):
            writer.write(Tag.announceHome.rawValue)
            writer.write(raw: home.encoded)
        case .listRowDigests(let account, let key):
            writer.write(Tag.listRowDigests.rawValue)
            writer.write(account.description)
            writer.write(field: key)
        case .storePart(let account, let part):
            writer.write((part.version == nil ? Tag.storePart : .storeVersionedPart).rawValue)
            if let version = part.version { writer.write(raw: version.encoded) }
            writer.write(account.description)
            writer.write(part)
        case .mergeRevocations(let revocations):
            writer.write(Tag.mergeRevocations.rawValue)
            writer.write(list: revocations) { $0.write(raw: $1.encoded) }
        case .retainRootKeys(let accounts, let isLast):
            writer.write(Tag.retainRootKeys.rawValue)
            writer.write(list: accounts) {
                $0.write($1.account)
                $0.write(list: $1.ids) { $0.write($1) }
            }
            writer.write(isLast)
        case .checkHome(let epoch):
            writer.write(Tag.checkHome.rawValue)
            writer.write(epoch)
        }
    }

    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            guard let tag = Tag(rawValue: try reader.number()) else { throw .unknownValue }
            switch tag {
            case .heartbeat: return .heartbeat
            case .announceHome: return .announceHome(try reader.read())
            case .listRowDigests:
                return .listRowDigests(
                    try reader.accountID(), after: try reader.field(max: StateLimits.identityKeyBytesMax))
            case .storePart, .storeVersionedPart:
                let version = tag == .storePart ? nil : try reader.read(AccountVersion.self)
                return .storePart(try reader.accountID(), try reader.plaintextAccountPart(version: version))
            case .mergeRevocations: return .mergeRevocations(try reader.list(max: KeyRevocation.batchSizeMax))
            case .retainRootKeys:
                let accounts = try reader.list(max: Self.accountCountMax) { reader throws(DecodingFailure) in
                    try reader.rootKeyIDs()
                }
                return .retainRootKeys(accounts, isLast: try reader.flag())
            case .checkHome: return .checkHome(promotionEpoch: try reader.number())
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
    var version: AccountVersion?
}

extension ByteWriter {
    /// Writes all members but the version.
    mutating func write(_ part: PlaintextAccountPart) {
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
    /// Maximum size of a secret access key. Matches the limit of the log format.
    private static let keyBytesMax = 128

    mutating func accountID() throws(DecodingFailure) -> AccountID {
        guard let account = AccountID(try text()), account != .nobody else { throw .malformedText }
        return account
    }

    fileprivate mutating func rootKeyIDs() throws(DecodingFailure) -> AccountsRequest.RootKeyIDs {
        let account = try account()
        let ids = try list(max: StateLimits.stagedRowsMax) { reader throws(DecodingFailure) in try reader.accessKeyID()
        }
        return (account, ids)
    }

    private mutating func secret() throws(DecodingFailure) -> SecretBytes {
        SecretBytes(copying: try take(try count(max: Self.keyBytesMax)))
    }

    mutating func plaintextAccountPart(version: AccountVersion?) throws(DecodingFailure) -> PlaintextAccountPart {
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
            }, version: version)
    }
}
