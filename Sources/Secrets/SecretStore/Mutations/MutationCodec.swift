package import ByteCodec
import Keyring
import Requests

/// The encoding of mutations in the replicated log: `format | id | account | time | key term | basis | level | permit | command tag | members`.
/// One with an origin has `6 | origin` before all that.
///
/// Format 4 lacks the permit's protection, and format 3 all of the permit, which is none then. At the first level, format 2 lacks the level, too,
/// and format 1 the basis, which is none then; every value has one encoding. Once written, a format is read for ever: a change of any member is a
/// new tag or a new format number.
extension Mutation {
    private static let formatWithoutBasis: UInt8 = 1
    private static let formatWithBasis: UInt8 = 2
    private static let formatWithLevel: UInt8 = 3
    private static let formatWithAccounts: UInt8 = 4
    private static let formatWithPermit: UInt8 = 5
    private static let originMark: UInt8 = 6

    /// The bytes that the log seals.
    package func encode() -> [UInt8] {
        var writer = [UInt8](capacity: (origin == nil ? 512 : 1_024) + (command.newVersion?.value.ciphertext.count ?? 0))
        if let origin, level >= .fifth {
            writer.write(Self.originMark)
            origin.write(to: &writer)
        }
        writer.write(format)
        writer.write(id.high)
        writer.write(id.low)
        writer.write(account)
        writer.write(at)
        writer.write(keyTerm)
        if basis > 0 || level > .first { writer.write(basis) }
        if level > .first { writer.write(level.rawValue) }
        if let permit, level >= .fourth {
            writer.write(list: permit.accounts) { $0.write($1) }
            if level >= .fifth { writer.write(optional: permit.protection) { $0.write($1) } }
        }
        writer.write(command)
        return writer
    }

    private var format: UInt8 {
        // Below the fourth level nobody reads a permit, and an account has no callers but its root.
        if permit != nil, level >= .fourth { return level >= .fifth ? Self.formatWithPermit : Self.formatWithAccounts }
        if level > .first { return Self.formatWithLevel }
        return basis == 0 ? Self.formatWithoutBasis : Self.formatWithBasis
    }

    /// - Throws: ``DecodingFailure`` for bytes that ``encode()`` cannot have made. Never traps.
    package init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            var format = try reader.number(UInt8.self)
            let origin = format == Self.originMark ? try Origin.read(from: &reader) : nil
            if origin != nil { format = try reader.number() }
            guard (Self.formatWithoutBasis...Self.formatWithPermit).contains(format) else { throw .unknownValue }
            var mutation = Mutation(
                id: ProposalID(high: try reader.number(), low: try reader.number()), account: try reader.account(),
                at: try reader.timestamp(), keyTerm: try reader.number(), level: .first, command: .createAccount)
            switch format {
            case Self.formatWithBasis: mutation.basis = try reader.basis()
            case Self.formatWithLevel, Self.formatWithAccounts, Self.formatWithPermit:
                mutation.basis = try reader.number()
                mutation.level = try reader.level()
                if format != Self.formatWithLevel { mutation.permit = try reader.permit(at: mutation.level) }
                guard format == mutation.format else { throw .unknownValue }
            default: break
            }
            guard origin == nil || mutation.level >= .fifth else { throw .unknownValue }
            mutation.origin = origin
            mutation.command = try reader.command()
            return mutation
        }
    }
}

/// The first byte of an encoded command. Numbers are never reused.
private enum CommandTag: UInt8 {
    case createSecret = 1
    case putSecretValue = 2
    case updateSecret = 3
    case updateSecretVersionStage = 4
    case deleteSecret = 5
    case restoreSecret = 6
    case tagResource = 7
    case untagResource = 8
    case putResourcePolicy = 9
    case deleteResourcePolicy = 10
    case recordAccess = 11
    case purgeDeletedSecret = 12
    case createAccount = 13
    case putAccessKey = 14
    case cluster = 15
    case migrate = 16
    case changeIdentities = 17
    case backups = 18
    case seals = 27
    case pods = 19
    case region = 20
    case rotation = 21
    case function = 22
    case anchorTrail = 23
    case changeKeys = 24
    case changeSecretKey = 25
    case accountReplica = 28
    case rekey = 26
    case anchorTrailWithCalls = 29
}

extension ByteWriter {
    private mutating func write(_ tag: CommandTag) { write(tag.rawValue) }

    fileprivate mutating func write(_ command: Command) {
        switch command {
        case .createSecret(let members):
            write(CommandTag.createSecret)
            write(members)
        case .putSecretValue(let members):
            write(CommandTag.putSecretValue)
            write(members.secret)
            write(members.version)
            write(optional: members.stages) { $0.write(list: $1) { $0.write($1) } }
        case .updateSecret(let members):
            write(CommandTag.updateSecret)
            write(members)
        case .updateSecretVersionStage(let members):
            write(CommandTag.updateSecretVersionStage)
            write(members.secret)
            write(members.stage)
            write(optional: members.moveTo) { $0.write($1) }
            write(optional: members.removeFrom) { $0.write($1) }
        case .deleteSecret(let secret, let mode):
            write(CommandTag.deleteSecret)
            write(secret)
            write(mode)
        case .restoreSecret(let secret):
            write(CommandTag.restoreSecret)
            write(secret)
        case .tagResource(let secret, let tags):
            write(CommandTag.tagResource)
            write(secret)
            write(list: tags) { $0.write($1) }
        case .untagResource(let secret, let keys):
            write(CommandTag.untagResource)
            write(secret)
            write(list: keys) { $0.write($1) }
        case .putResourcePolicy(let secret, let policy):
            write(CommandTag.putResourcePolicy)
            write(secret)
            write(policy)
        case .deleteResourcePolicy(let secret):
            write(CommandTag.deleteResourcePolicy)
            write(secret)
        case .recordAccess(let marks, let day):
            write(CommandTag.recordAccess)
            write(day)
            write(list: marks) {
                $0.write($1.secret)
                $0.write($1.version)
            }
        case .purgeDeletedSecret(let secret):
            write(CommandTag.purgeDeletedSecret)
            write(secret)
        case .createAccount:
            write(CommandTag.createAccount)
        case .putAccessKey(let key):
            write(CommandTag.putAccessKey)
            write(key.id)
            write(field: key.wrappedSecret)
            write(key.isActive)
        case .cluster(let command):
            write(CommandTag.cluster)
            write(command)
        case .pods(let command):
            write(CommandTag.pods)
            write(command)
        case .anchorTrail(let command):
            write(command.paysCalls ? CommandTag.anchorTrailWithCalls : .anchorTrail)
            write(raw: command.encode())
        case .migrate: write(CommandTag.migrate)
        case .seals(let command):
            write(CommandTag.seals)
            write(command)
        case .backups(let command):
            write(CommandTag.backups)
            write(command)
        case .changeKeys(let command):
            write(CommandTag.changeKeys)
            write(command)
        case .changeSecretKey(let command):
            write(CommandTag.changeSecretKey)
            write(command)
        case .changeIdentities(let change):
            write(CommandTag.changeIdentities)
            write(change.basis)
            write(list: change.rows) {
                $0.write(field: $1.key)
                $0.write(optional: $1.content) { $0.write(field: $1) }
            }
        case .rotation(let secret, let command):
            write(CommandTag.rotation)
            write(secret)
            write(command)
        case .rekey(let command):
            write(CommandTag.rekey)
            write(command)
        case .function(let command):
            write(CommandTag.function)
            write(command)
        case .accountReplica(let command):
            write(CommandTag.accountReplica)
            write(command)
        case .region(let command):
            write(CommandTag.region)
            write(command)
        }
    }

    mutating func write(_ basis: AccessBasis) {
        write(basis.account)
        write(basis.revision)
    }

    mutating func write(_ members: CreateSecret) {
        write(members.secret)
        write(optional: members.description) { $0.write($1) }
        write(optional: members.kmsKeyID) { $0.write($1) }
        write(list: members.tags) { $0.write($1) }
        write(optional: members.type) { $0.write($1) }
        write(optional: members.version) { $0.write($1) }
    }

    mutating func write(_ members: UpdateSecret) {
        write(members.secret)
        write(optional: members.description) { $0.write($1) }
        write(optional: members.kmsKeyID) { $0.write($1) }
        write(optional: members.type) { $0.write($1) }
        write(optional: members.version) { $0.write($1) }
    }

    /// The window in days, if there is one.
    private mutating func write(_ mode: DeletionMode) {
        switch mode {
        case .afterWindow(let days):
            write(true)
            write(days)
        case .immediately: write(false)
        }
    }

    mutating func write(_ version: NewVersion) {
        write(version.id)
        write(version.kind.rawValue)
        write(version.fingerprint)
        write(version.value)
    }

    /// Key reference and wrapped data key, each after its length, then the ciphertext after its own.
    mutating func write(_ value: EncryptedValue) {
        write(value.keyReference)
        write(field: value.wrappedDataKey.span.bytes)
        write(field: value.ciphertext.span.bytes)
    }
}

extension ByteReader {
    fileprivate mutating func basis() throws(DecodingFailure) -> UInt64 {
        let basis = try number(UInt64.self)
        guard basis > 0 else { throw .unknownValue }
        return basis
    }

    /// A level that this program knows, above the first, which has a format without it.
    fileprivate mutating func level() throws(DecodingFailure) -> FeatureLevel {
        let level = FeatureLevel(rawValue: try number())
        guard level > .first, level <= .newest else { throw .unknownValue }
        return level
    }

    fileprivate mutating func permit(at level: FeatureLevel) throws(DecodingFailure) -> Permit {
        let accounts = try list(max: Limits.accessBasesMax) { reader throws(DecodingFailure) in try reader.accessBasis() }
        guard level >= .fifth else { return Permit(accounts: accounts) }
        return Permit(accounts: accounts, protection: try optional { reader throws(DecodingFailure) in try reader.digest() })
    }

    mutating func accessBasis() throws(DecodingFailure) -> AccessBasis { AccessBasis(account: try account(), revision: try number()) }

    fileprivate mutating func command() throws(DecodingFailure) -> Command {
        guard let tag = CommandTag(rawValue: try number()) else { throw .unknownValue }
        switch tag {
        case .createSecret: return .createSecret(try createSecret())
        case .putSecretValue:
            let secret = try reference()
            let version = try newVersion()
            let stages = try optional { reader throws(DecodingFailure) in try reader.labels(max: Limits.labelsPerSecretMax) }
            return .putSecretValue(PutSecretValue(secret: secret, version: version, stages: stages))
        case .updateSecret: return .updateSecret(try updateSecret())
        case .updateSecretVersionStage:
            return .updateSecretVersionStage(
                UpdateSecretVersionStage(
                    secret: try reference(), stage: try label(), moveTo: try optionalVersionID(), removeFrom: try optionalVersionID()))
        case .deleteSecret: return .deleteSecret(try reference(), try deletionMode())
        case .restoreSecret: return .restoreSecret(try reference())
        case .tagResource: return .tagResource(try reference(), try tags())
        case .untagResource:
            let secret = try reference()
            let keys = try list(max: Limits.tagKeysPerRequestMax) { reader throws(DecodingFailure) in try reader.tagKey() }
            return .untagResource(secret, keys)
        case .putResourcePolicy: return .putResourcePolicy(try reference(), policy: try text(max: Limits.policyBytesMax))
        case .deleteResourcePolicy: return .deleteResourcePolicy(try reference())
        case .recordAccess:
            let day = try day()
            let marks = try list(max: Limits.accessMarksPerCommandMax) { reader throws(DecodingFailure) in
                AccessMark(secret: try reader.reference(), version: try reader.versionID())
            }
            return .recordAccess(marks, day: day)
        case .purgeDeletedSecret: return .purgeDeletedSecret(try reference())
        case .createAccount: return .createAccount
        case .cluster: return .cluster(try clusterCommand())
        case .pods: return .pods(try podsCommand())
        case .anchorTrail: return .anchorTrail(try AnchorTrail(from: &self, paysCalls: false))
        case .anchorTrailWithCalls: return .anchorTrail(try AnchorTrail(from: &self, paysCalls: true))
        case .migrate: return .migrate
        case .seals: return .seals(try sealCommand())
        case .backups: return .backups(try backupCommand())
        case .accountReplica: return .accountReplica(try accountReplicaCommand())
        case .region: return .region(try regionCommand())
        case .rekey: return .rekey(try rekeyCommand())
        case .rotation: return .rotation(try reference(), try rotationCommand())
        case .function: return .function(try functionCommand())
        case .changeKeys: return .changeKeys(try changeKeys())
        case .changeSecretKey: return .changeSecretKey(try changeSecretKey())
        case .changeIdentities:
            let basis = try accessBasis()
            let rows = try list(max: Limits.identityRowsPerChangeMax) { reader throws(DecodingFailure) in
                ChangeIdentities.Row(
                    key: try reader.field(max: Limits.identityKeyBytesMax), content: try reader.optional { reader throws(DecodingFailure) in try reader.field() })
            }
            return .changeIdentities(ChangeIdentities(basis: basis, rows: rows))
        case .putAccessKey:
            return .putAccessKey(
                PutAccessKey(
                    id: try text(max: Limits.accessKeyIDBytesMax), wrappedSecret: try field(max: Limits.wrappedCredentialBytesMax),
                    isActive: try flag()))
        }
    }

    mutating func createSecret() throws(DecodingFailure) -> CreateSecret {
        CreateSecret(
            secret: try reference(), description: try optionalText(max: Limits.descriptionBytesMax),
            kmsKeyID: try optionalText(max: Limits.kmsKeyIDBytesMax), tags: try tags(), type: try optionalText(max: Limits.typeBytesMax),
            version: try optional { reader throws(DecodingFailure) in try reader.newVersion() })
    }

    mutating func updateSecret() throws(DecodingFailure) -> UpdateSecret {
        UpdateSecret(
            secret: try reference(), description: try optionalText(max: Limits.descriptionBytesMax),
            kmsKeyID: try optionalText(max: Limits.kmsKeyIDBytesMax), type: try optionalText(max: Limits.typeBytesMax),
            version: try optional { reader throws(DecodingFailure) in try reader.newVersion() })
    }

    private mutating func deletionMode() throws(DecodingFailure) -> DeletionMode {
        try flag() ? .afterWindow(days: try number()) : .immediately
    }

    mutating func newVersion() throws(DecodingFailure) -> NewVersion {
        let id = try versionID()
        guard let kind = ValueKind(rawValue: try number()) else { throw .unknownValue }
        let fingerprint = try digest()
        return NewVersion(id: id, kind: kind, value: try encryptedValue(), fingerprint: fingerprint)
    }

    mutating func encryptedValue() throws(DecodingFailure) -> EncryptedValue {
        let keyReference = try text(max: Limits.keyReferenceBytesMax, expecting: Keyring.secretsManagerKey)
        let wrappedDataKey = try take(try count(max: Limits.wrappedDataKeyBytesMax))
        let ciphertext = try take(try count(max: Limits.ciphertextBytesMax))
        // One allocation for both.
        var bytes = [UInt8](capacity: wrappedDataKey.count + ciphertext.count)
        bytes.append(contentsOf: wrappedDataKey)
        bytes.append(contentsOf: ciphertext)
        return EncryptedValue(
            keyReference: keyReference, wrappedDataKey: bytes[..<wrappedDataKey.count], ciphertext: bytes[wrappedDataKey.count...])
    }

    private mutating func tags() throws(DecodingFailure) -> [Tag] {
        try list(max: Limits.tagKeysPerRequestMax) { reader throws(DecodingFailure) in try reader.tag() }
    }

    private mutating func optionalVersionID() throws(DecodingFailure) -> VersionID? {
        try optional { reader throws(DecodingFailure) in try reader.versionID() }
    }
}
