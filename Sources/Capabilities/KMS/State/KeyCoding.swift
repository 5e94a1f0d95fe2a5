import ByteCodec
import State

/// The kinds of row in the `keys` table. Row keys have the form `kind | account | name`.
enum KeyRowKind: UInt8 {
    case key = 1
    case alias = 2
    case grant = 3

    /// The format version, stored as the first byte of each row.
    fileprivate static let formatVersion: UInt8 = 1

    func rowKey(_ account: AccountID, _ name: String = "") -> [UInt8] {
        [rawValue] + StateKeys.account(account).array + Array(name.utf8)
    }
    func rowKey(_ id: KeyID, _ name: String = "") -> [UInt8] { rowKey(id.account, id.uuid + name) }
}

extension ByteWriter {
    private mutating func write(_ id: KeyID) {
        write(id.account)
        write(id.uuidValue)
    }

    mutating func write(_ key: KeyRecord) {
        write(KeyRowKind.formatVersion)
        write(key.id)
        write(key.createdAt)
        write(key.policy)
        switch key.state {
        case .enabled: write(UInt8(1))
        case .disabled: write(UInt8(2))
        case .pendingDeletion(let date):
            write(UInt8(3))
            write(date)
        }
        write(key.description)
        write(list: key.tags) { $0.write($1) }
        write(optional: key.schedule) {
            $0.write($1.days)
            $0.write($1.periodStart)
        }
        write(list: key.rotations) {
            $0.write($1.at)
            $0.write($1.isOnDemand)
        }
    }

    mutating func write(_ alias: KeyAlias) {
        write(KeyRowKind.formatVersion)
        write(alias.name)
        write(alias.key)
        write(alias.createdAt)
        write(alias.changedAt)
    }

    mutating func write(_ grant: KeyGrant) {
        write(KeyRowKind.formatVersion)
        write(grant.key)
        write(grant.issuer)
        write(grant.createdAt)
        write(grant.grantee)
        write(list: grant.scope.operations) { $0.write($1) }
        write(optional: grant.scope.constraint) { writer, constraint in
            writer.write(list: constraint.context.pairs) { $0.write($1) }
            writer.write(constraint.isExact)
        }
        write(grant.id)
        write(optional: grant.name) { $0.write($1) }
        write(optional: grant.retiringPrincipal) { $0.write($1) }
    }

    mutating func write(_ command: ChangeKeys) {
        write(command.basis)
        write(list: command.changes) { $0.write(change: $1) }
    }

    private mutating func write(change: KeyChange) {
        switch change {
        case .key(let key):
            write(UInt8(1))
            write(key)
        case .material(let generation, let wrapped):
            write(UInt8(2))
            write(generation.key)
            write(UInt32(generation.number))
            write(field: wrapped)
        case .alias(let alias):
            write(UInt8(3))
            write(alias)
        case .removeAlias(let name):
            write(UInt8(4))
            write(name)
        case .grant(let grant):
            write(UInt8(5))
            write(grant)
        case .removeGrant(let key, let id):
            write(UInt8(6))
            write(key)
            write(id)
        case .destroy(let key):
            write(UInt8(7))
            write(key)
        }
    }
}

extension ByteReader {
    /// Maximum length of any decoded list; far more than the API allows.
    private static var keyListMax: Int { 65_536 }

    private mutating func keyID() throws(DecodingFailure) -> KeyID {
        KeyID(account: try account(), uuidValue: try number())
    }
    private mutating func grantID() throws(DecodingFailure) -> String { try text(max: KeyGrant.idBytesMax) }

    private mutating func pairs() throws(DecodingFailure) -> [Tag] {
        try list(max: Self.keyListMax) { reader throws(DecodingFailure) in
            Tag(key: TagKey(try reader.text()), value: try reader.text())
        }
    }

    mutating func keyRecord() throws(DecodingFailure) -> KeyRecord {
        try expect(KeyRowKind.formatVersion)
        var key = KeyRecord(id: try keyID(), createdAt: try timestamp(), policy: try text())
        switch try number(UInt8.self) {
        case 1: key.state = .enabled
        case 2: key.state = .disabled
        case 3: key.state = .pendingDeletion(try timestamp())
        default: throw .unknownValue
        }
        key.description = try text()
        key.tags = try pairs()
        if try flag() { key.schedule = KeyRecord.Schedule(days: try number(), periodStart: try timestamp()) }
        key.rotations = try list(max: Self.keyListMax) { reader throws(DecodingFailure) in
            KeyRecord.Rotation(at: try reader.timestamp(), isOnDemand: try reader.flag())
        }
        return key
    }

    mutating func keyAlias() throws(DecodingFailure) -> KeyAlias {
        try expect(KeyRowKind.formatVersion)
        return KeyAlias(
            name: try text(max: KeyAlias.nameBytesMax), key: try keyID(), createdAt: try timestamp(),
            changedAt: try timestamp())
    }

    mutating func keyGrant() throws(DecodingFailure) -> KeyGrant {
        try expect(KeyRowKind.formatVersion)
        var grant = KeyGrant(
            key: try keyID(), issuer: try account(), createdAt: try timestamp(), grantee: try text(),
            scope: try grantScope())
        grant.id = try grantID()
        grant.name = try optionalText(max: .max)
        grant.retiringPrincipal = try optionalText(max: .max)
        return grant
    }

    private mutating func grantScope() throws(DecodingFailure) -> KeyGrant.Scope {
        let operations = try list(max: Self.keyListMax) { reader throws(DecodingFailure) in try reader.text() }
        let constraint = try flag() ? KeyGrant.Constraint(EncryptionContext(try pairs()), isExact: try flag()) : nil
        return KeyGrant.Scope(operations: operations, constraint: constraint)
    }

    mutating func changeKeys() throws(DecodingFailure) -> ChangeKeys {
        let basis = try accessBasis()
        return ChangeKeys(
            basis: basis,
            changes: try list(max: Self.keyListMax) { reader throws(DecodingFailure) in try reader.keyChange() })
    }

    private mutating func keyChange() throws(DecodingFailure) -> KeyChange {
        switch try number(UInt8.self) {
        case 1: return .key(try keyRecord())
        case 2:
            return .material(
                KeyGeneration(key: try keyID(), number: Int(try number(UInt32.self))),
                wrapped: try field(max: StateLimits.wrappedDataKeyBytesMax))
        case 3: return .alias(try keyAlias())
        case 4: return .removeAlias(try text(max: KeyAlias.nameBytesMax))
        case 5: return .grant(try keyGrant())
        case 6: return .removeGrant(try keyID(), id: try grantID())
        case 7: return .destroy(try keyID())
        default: throw .unknownValue
        }
    }
}
