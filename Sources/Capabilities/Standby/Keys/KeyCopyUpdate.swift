internal import ByteCodec
internal import KMS
internal import State

/// A change of a region's ``KeyCopies``, as it is sent and logged. Since ``FeatureLevel/v0_11``.
enum KeyCopyUpdate: Equatable, Sendable {
    /// Stores one of a key's `count` parts.
    case put(KeyCopy, part: UInt16, count: UInt16)
    /// Deletes the account's keys except for these, which have all been sent. The copies apply from then on.
    case complete(AccountID, keys: [KeyID])
    /// Every replica whose key has lost an alias has been delivered again or withheld.
    case redelivered(AccountID)
    /// The account's copies no longer apply. Occurs only in stored logs.
    case suspend(AccountID)

    func encode(to bytes: inout [UInt8]) {
        switch self {
        case .put(let copy, let part, let count):
            bytes.write(UInt8(1))
            bytes.write(copy)
            bytes.write(part)
            bytes.write(count)
        case .complete(let account, let keys):
            bytes.write(UInt8(2))
            bytes.write(account)
            bytes.write(list: keys) { $0.write($1.uuidValue) }
        case .redelivered(let account):
            bytes.write(UInt8(3))
            bytes.write(account)
        case .suspend(let account):
            bytes.write(UInt8(4))
            bytes.write(account)
        }
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.number(UInt8.self) {
        case 1: self = .put(try KeyCopy(from: &reader), part: try reader.number(), count: try reader.number())
        case 2:
            let account = try reader.account()
            let keys = try reader.list(max: KeyCopy.listCountMax) { reader throws(DecodingFailure) in
                KeyID(account: account, uuidValue: try reader.number())
            }
            self = .complete(account, keys: keys)
        case 3: self = .redelivered(try reader.account())
        case 4: self = .suspend(try reader.account())
        default: throw .unknownValue
        }
    }
}
