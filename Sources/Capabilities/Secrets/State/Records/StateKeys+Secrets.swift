package import ByteCodec
internal import Crypto
package import State

/// Row keys for the tables that hold secrets.
extension StateKeys {
    /// The longest name that is used in a key unchanged. With an account and a sort order before it, the key stays
    /// below LMDB's limit of 511 bytes.
    static let nameBytesMax = 480
    /// Marks a name that was truncated and hashed. This byte cannot occur in a name, and sorts after all that can.
    fileprivate static let hashMarker: UInt8 = 0xFF
    /// How many leading bytes of a hashed name its key keeps.
    static let hashedNamePrefixByteCount = nameBytesMax - Digest.byteCount - 1

    static func isHashed(name key: UnsafeRawBufferPointer) -> Bool {
        key.count == nameBytesMax && key[hashedNamePrefixByteCount] == hashMarker
    }

    /// The account, then the name, so that a scan over an account is in name order.
    package static func secret(_ key: SecretKey) -> ShortBytes {
        ShortBytes {
            $0.write(key.account)
            $0.write(key: key.name)
        }
    }

    /// The key prefix of all secrets whose names start with `prefix`. A very long prefix is truncated, so other keys
    /// may match too.
    static func secrets(startingWith prefix: ResourceKey) -> [UInt8] {
        ShortBytes { $0.write(prefix.account) }.array + prefix.name.utf8.prefix(nameBytesMax - Digest.byteCount - 1)
    }

    static func deletion(date: Timestamp, secret number: UInt64) -> ShortBytes {
        ShortBytes {
            $0.write(date)
            $0.write(number)
        }
    }
}

extension ShortBytes {
    /// Writes a name. One longer than ``StateKeys/nameBytesMax`` is written as its prefix, a marker, and the hash of
    /// the whole name. Names longer than 480 bytes that share their first 447 bytes therefore sort by hash.
    fileprivate mutating func write(key name: SecretName) {
        let bytes = name.rawValue.utf8.span.bytes
        guard bytes.byteCount > StateKeys.nameBytesMax else { return write(raw: bytes) }
        write(raw: bytes.extracting(first: StateKeys.hashedNamePrefixByteCount))
        write(StateKeys.hashMarker)
        write(SHA256.hash(bytes))
    }
}

/// What `ListSecrets` sorts by (`SortBy`). The raw value is part of the listing's keys.
package enum SecretOrder: UInt8, CaseIterable, Sendable {
    /// `created-date`, the default.
    case created = 1
    /// `last-changed-date`.
    case changed = 2
    /// `last-accessed-date`; secrets that were never read come first.
    case accessed = 3
    /// `name`, by bytes.
    case name = 4
}

/// The mutable fields that determine a secret's position in the listing and deletion indexes.
package struct SecretSortKeys: Equatable {
    package var changedAt: Timestamp
    var lastAccessedDay: UTCDay?
    var deletionDate: Timestamp?

    package init(_ record: SecretRecord) {
        changedAt = record.changedAt
        lastAccessedDay = record.lastAccessedDay
        deletionDate = record.deletion?.date
    }
}

/// A row of the listing index: one per secret and sort order.
///
/// Key: the account, the sort order, then either the name, or the date and the secret's number (which orders equal
/// dates by creation).
/// Value: a byte of flags, then the secret's key.
enum ListKey {
    private static let isScheduledFlag: UInt8 = 1

    static func prefix(account: AccountID, order: SecretOrder) -> ShortBytes {
        ShortBytes {
            $0.write(account)
            $0.write(order.rawValue)
        }
    }

    /// - Parameter sortKeys: The secret's current or previous sort keys.
    static func key(_ record: SecretRecord, at sortKeys: SecretSortKeys, order: SecretOrder) -> ShortBytes {
        var key = prefix(account: record.account, order: order)
        switch order {
        case .created: key.write(record.createdAt)
        case .changed: key.write(sortKeys.changedAt)
        case .accessed: key.write(sortKeys.lastAccessedDay?.start ?? Timestamp(millisecondsSince1970: 0))
        case .name:
            key.write(key: record.name)
            return key
        }
        key.write(record.number)
        return key
    }

    /// Whether both sets of sort keys produce the same row key for `order`.
    static func hasSameRowKey(_ a: SecretSortKeys, _ b: SecretSortKeys, order: SecretOrder) -> Bool {
        switch order {
        // Neither the creation time nor the name ever changes.
        case .created, .name: true
        case .changed: a.changedAt == b.changedAt
        case .accessed: a.lastAccessedDay == b.lastAccessedDay
        }
    }

    static func value(_ record: SecretRecord) -> ShortBytes {
        ShortBytes {
            $0.write(record.deletion == nil ? 0 : isScheduledFlag)
            $0.write(record.account)
            $0.write(key: record.name)
        }
    }

    /// The name in a row's value, in the form used in keys: a long name is hashed.
    static func name(inValue value: RawSpan) -> [UInt8] {
        value.withUnsafeBytes { Array($0.dropFirst(1 + MemoryLayout<UInt64>.size)) }
    }

    /// Returns whether the secret is scheduled for deletion, and its key; nil if the bytes are malformed.
    static func decode(value: RawSpan) -> (isScheduled: Bool, secret: [UInt8])? {
        value.withUnsafeBytes { bytes in
            guard let flags = bytes.first, flags & ~isScheduledFlag == 0 else { return nil }
            return (flags == isScheduledFlag, [UInt8](bytes.dropFirst()))
        }
    }
}
