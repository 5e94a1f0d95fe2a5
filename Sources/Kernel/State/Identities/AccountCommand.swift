package import AuditRecords
package import ByteCodec
package import Crypto
package import LMDB

/// Changes the mutation's account: creates it, or changes its root access keys or its identities.
package enum AccountCommand: Equatable, Sendable {
    case create
    /// Creates or replaces an access key of the account's root.
    case putAccessKey(PutAccessKey)
    case changeIdentities(ChangeIdentities)
}

extension Command {
    package static var createAccount: Command { Command(AccountCommand.create) }
    package static func putAccessKey(_ key: PutAccessKey) -> Command { Command(AccountCommand.putAccessKey(key)) }
    package static func changeIdentities(_ change: ChangeIdentities) -> Command {
        Command(AccountCommand.changeIdentities(change))
    }
}

package struct PutAccessKey: Equatable, Sendable {
    /// The access key id.
    package var id: String
    /// The secret access key, wrapped by the keyring for this ID and account.
    package var wrappedSecret: [UInt8]
    package var isActive: Bool

    package init(id: String, wrappedSecret: [UInt8], isActive: Bool) {
        self.id = id
        self.wrappedSecret = wrappedSecret
        self.isActive = isActive
    }
}

extension AccountCommand: StateCommand {
    private enum Tag: UInt8, CaseIterable {
        case create = 13
        case putAccessKey = 14
        case changeIdentities = 17
    }

    package static let tags = Tag.allCases.map { Int($0.rawValue) }

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        switch Tag(rawValue: UInt8(tag)) {
        case .create: self = .create
        case .putAccessKey: self = .putAccessKey(try reader.putAccessKey())
        case .changeIdentities:
            let basis = try reader.accessBasis()
            let rows = try reader.list(max: StateLimits.identityRowsPerChangeMax) { reader throws(DecodingFailure) in
                try reader.identityRow()
            }
            self = .changeIdentities(ChangeIdentities(basis: basis, rows: rows))
        case nil: throw .unknownValue
        }
    }

    package func write(to bytes: inout [UInt8]) {
        switch self {
        case .create: bytes.write(Tag.create.rawValue)
        case .putAccessKey(let key):
            bytes.write(Tag.putAccessKey.rawValue)
            bytes.write(key)
        case .changeIdentities(let change):
            bytes.write(Tag.changeIdentities.rawValue)
            bytes.write(change.basis)
            bytes.write(list: change.rows) { $0.write($1) }
        }
    }

    package func effects(in schema: Schema) -> CommandEffects {
        switch self {
        case .create: CommandEffects(resource: nil, otherResources: [], permissions: .accountRevision, commit: .batched)
        case .putAccessKey, .changeIdentities:
            CommandEffects(resource: nil, otherResources: [], permissions: .accountRevision, commit: .beforeResponse)
        }
    }

    package var lowDiskExemption: Revocation? {
        switch self {
        case .create: nil
        case .putAccessKey(let key): key.isActive ? nil : .credential
        case .changeIdentities(let change): change.lowDiskExemption
        }
    }

    package var requiresConfirmedTime: Bool { true }

    package func wrappedKeys(of account: AccountID) -> [WrappedKey] {
        switch self {
        case .create: []
        case .putAccessKey(let key): WrappedKey.all([key.wrappedSecret], in: .accessKeys)
        case .changeIdentities(let change):
            change.rows.flatMap {
                WrappedKey.all(
                    $0.wrappedSecrets, in: .identities, key: StateKeys.identity(account: account, $0.key).array)
            }
        }
    }

    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        switch self {
        case .create: try transition.createAccount(in: &txn)
        case .putAccessKey(let key): try transition.putAccessKey(key, in: &txn)
        case .changeIdentities(let change): try transition.changeIdentities(change, in: &txn)
        }
    }

    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}

extension ByteWriter {
    package mutating func write(_ key: PutAccessKey) {
        write(key.id)
        write(field: key.wrappedSecret)
        write(key.isActive)
    }

    package mutating func write(_ row: ChangeIdentities.Row) {
        write(field: row.key)
        write(optional: row.content) { $0.write(field: $1) }
    }
}

extension ByteReader {
    package mutating func putAccessKey() throws(DecodingFailure) -> PutAccessKey {
        PutAccessKey(
            id: try text(max: StateLimits.accessKeyIDBytesMax),
            wrappedSecret: try field(max: StateLimits.wrappedCredentialBytesMax), isActive: try flag())
    }

    package mutating func identityRow() throws(DecodingFailure) -> ChangeIdentities.Row {
        ChangeIdentities.Row(
            key: try field(max: StateLimits.identityKeyBytesMax),
            content: try optional { reader throws(DecodingFailure) in try reader.field() })
    }
}
