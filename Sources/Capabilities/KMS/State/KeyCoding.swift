package import ByteCodec
package import State

/// The first byte of each row of ``TableDescription/keys``.
private let rowFormat: UInt8 = 1
/// The format of a signing or HMAC key, whose ``KeySpec`` follows. Since ``FeatureLevel/v0_12``.
private let keyWithSpecFormat: UInt8 = 2

extension KeyID: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(account: try reader.read(), uuidValue: try reader.number())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(account)
        bytes.write(uuidValue)
    }
}

extension StateRow {
    /// Builds `prefix | account | name`. The name has no length, so rows are sorted by it.
    fileprivate static func makeKey(_ account: AccountID, _ name: String) -> RowKey<Self> {
        makeKey {
            $0.write(account)
            $0 += name.utf8
        }
    }
}

extension KeyRecord: StateRow {
    package static let table = TableDescription.keys
    package static let prefix: [UInt8] = [1]

    static func key(_ id: KeyID) -> RowKey<Self> { makeKey(id.account, id.uuid) }
    static func all(of account: AccountID) -> RowKey<Self> { makeKey(account, "") }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let spec: KeySpec
        switch try reader.number(UInt8.self) {
        case rowFormat: spec = .symmetric
        case keyWithSpecFormat:
            guard let storedSpec = KeySpec(rawValue: try reader.number()), storedSpec != .symmetric else {
                throw .unknownValue
            }
            spec = storedSpec
        default: throw .unknownValue
        }
        self.init(id: try reader.read(), spec: spec, createdAt: try reader.read(), policy: try reader.text())
        switch try reader.number(UInt8.self) {
        case 1: state = .enabled
        case 2: state = .disabled
        case 3: state = .pendingDeletion(try reader.read())
        default: throw .unknownValue
        }
        description = try reader.text()
        tags = try reader.pairs()
        if try reader.flag() { schedule = Schedule(days: try reader.read(), periodStart: try reader.read()) }
        rotations = try reader.list(max: KeyCopy.listCountMax) { reader throws(DecodingFailure) in
            Rotation(at: try reader.read(), isOnDemand: try reader.flag())
        }
    }

    package func write(to bytes: inout [UInt8]) {
        bytes += spec == .symmetric ? [rowFormat] : [keyWithSpecFormat, spec.rawValue]
        bytes.write(id)
        bytes.write(createdAt)
        bytes.write(policy)
        switch state {
        case .enabled: bytes.write(UInt8(1))
        case .disabled: bytes.write(UInt8(2))
        case .pendingDeletion(let date):
            bytes.write(UInt8(3))
            bytes.write(date)
        }
        bytes.write(description)
        bytes.write(list: tags)
        bytes.write(optional: schedule) {
            $0.write($1.days)
            $0.write($1.periodStart)
        }
        bytes.write(list: rotations) {
            $0.write($1.at)
            $0.write($1.isOnDemand)
        }
    }
}

extension KeyAlias: StateRow {
    package static let table = TableDescription.keys
    package static let prefix: [UInt8] = [2]

    static func key(_ name: String, of account: AccountID) -> RowKey<Self> { makeKey(account, name) }
    static func all(of account: AccountID) -> RowKey<Self> { makeKey(account, "") }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(rowFormat)
        self.init(
            name: try reader.text(max: Self.nameBytesMax), key: try reader.read(), createdAt: try reader.read(),
            changedAt: try reader.read())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(rowFormat)
        bytes.write(name)
        bytes.write(key)
        bytes.write(createdAt)
        bytes.write(changedAt)
    }
}

extension KeyGrant: StateRow {
    package static let table = TableDescription.keys
    package static let prefix: [UInt8] = [3]

    static func key(_ id: String, on key: KeyID) -> RowKey<Self> { makeKey(key.account, key.uuid + id) }
    static func all(on key: KeyID) -> RowKey<Self> { makeKey(key.account, key.uuid) }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(rowFormat)
        self.init(
            key: try reader.read(), issuer: try reader.read(), createdAt: try reader.read(), grantee: try reader.text(),
            scope: Scope(
                operations: try reader.texts(max: KeyCopy.listCountMax, bytesMax: .max),
                constraint: try reader.flag()
                    ? Constraint(EncryptionContext(try reader.pairs()), isExact: try reader.flag()) : nil))
        id = try reader.text(max: Self.idBytesMax)
        name = try reader.optionalText(max: .max)
        retiringPrincipal = try reader.optionalText(max: .max)
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(rowFormat)
        bytes.write(key)
        bytes.write(issuer)
        bytes.write(createdAt)
        bytes.write(grantee)
        bytes.write(list: scope.operations)
        bytes.write(optional: scope.constraint) {
            $0.write(list: $1.context.pairs)
            $0.write($1.isExact)
        }
        bytes.write(id)
        bytes.write(optional: name)
        bytes.write(optional: retiringPrincipal)
    }
}

/// The material of one generation of a key, or of a signing or HMAC key. The keyring wraps it with the row's key as
/// context.
struct StoredKeyMaterial: StateRow {
    /// More than twice a wrapped RSA-4096 key.
    static let signingByteCountMax = 8_192
    static let table = TableDescription.keyMaterial
    static func key(reference: String) -> RowKey<Self> { makeKey { $0 += reference.utf8 } }

    let wrapped: [UInt8]

    init(wrapped: [UInt8]) { self.wrapped = wrapped }
    init(from reader: inout ByteReader) throws(DecodingFailure) { wrapped = try reader.rest() }
    func write(to bytes: inout [UInt8]) { bytes += wrapped }
}

extension KeyChange: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.number(UInt8.self) {
        case 1: self = .key(try reader.read())
        case 2:
            self = .material(
                KeyGeneration(key: try reader.read(), number: Int(try reader.number(UInt32.self))),
                wrapped: try reader.field(max: StateLimits.wrappedDataKeyBytesMax))
        case 3: self = .alias(try reader.read())
        case 4: self = .removeAlias(try reader.text(max: KeyAlias.nameBytesMax))
        case 5: self = .grant(try reader.read())
        case 6: self = .removeGrant(try reader.read(), id: try reader.text(max: KeyGrant.idBytesMax))
        case 7: self = .destroy(try reader.read())
        case 8:
            self = .signingMaterial(
                try reader.read(), wrapped: try reader.field(max: StoredKeyMaterial.signingByteCountMax))
        default: throw .unknownValue
        }
    }

    package func write(to bytes: inout [UInt8]) {
        switch self {
        case .key(let key):
            bytes.write(UInt8(1))
            bytes.write(key)
        case .material(let generation, let wrapped):
            bytes.write(UInt8(2))
            bytes.write(generation.key)
            bytes.write(UInt32(generation.number))
            bytes.write(field: wrapped)
        case .alias(let alias):
            bytes.write(UInt8(3))
            bytes.write(alias)
        case .removeAlias(let name):
            bytes.write(UInt8(4))
            bytes.write(name)
        case .grant(let grant):
            bytes.write(UInt8(5))
            bytes.write(grant)
        case .removeGrant(let key, let id):
            bytes.write(UInt8(6))
            bytes.write(key)
            bytes.write(id)
        case .destroy(let key):
            bytes.write(UInt8(7))
            bytes.write(key)
        case .signingMaterial(let key, let wrapped):
            bytes.write(UInt8(8))
            bytes.write(key)
            bytes.write(field: wrapped)
        }
    }
}

extension ByteReader {
    /// Reads tags or an encryption context, whose texts may be longer than a tag's.
    fileprivate mutating func pairs() throws(DecodingFailure) -> [Tag] {
        try list(max: KeyCopy.listCountMax) { reader throws(DecodingFailure) in
            Tag(key: TagKey(try reader.text()), value: try reader.text())
        }
    }
}
