package import ByteCodec
internal import Crypto
package import Keyring
internal import State

/// The first byte of an encoded command. Numbers are never reused.
private enum CommandTag: UInt8, CaseIterable {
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
    case changeSecretKey = 25
}

extension SecretCommand {
    package static let tags = CommandTag.allCases.map { Int($0.rawValue) }

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        guard let tag = CommandTag(rawValue: UInt8(tag)) else { throw .unknownValue }
        self = try reader.secretCommand(tag)
    }

    package func write(to bytes: inout [UInt8]) {
        // A long value makes the buffer grow once.
        if let value = newVersion?.value { bytes.reserveCapacity(bytes.count + value.ciphertext.count + 448) }
        bytes.write(self)
    }
}

extension ByteWriter {
    private mutating func write(_ tag: CommandTag) { write(tag.rawValue) }

    fileprivate mutating func write(_ command: SecretCommand) {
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
        case .changeSecretKey(let command):
            write(CommandTag.changeSecretKey)
            write(command)
        }
    }

    package mutating func write(_ members: CreateSecret) {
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

    package mutating func write(_ version: NewVersion) {
        write(version.id)
        write(version.kind, version.expiry, author: version.author)
        write(version.fingerprint)
        write(version.value)
    }

    /// Key reference and wrapped data key, each after its length, then the ciphertext after its own.
    package mutating func write(_ value: EncryptedValue) {
        write(value.keyReference)
        write(field: value.wrappedDataKey.span.bytes)
        write(field: value.ciphertext.span.bytes)
    }
}

extension ByteReader {
    fileprivate mutating func secretCommand(_ tag: CommandTag) throws(DecodingFailure) -> SecretCommand {
        switch tag {
        case .createSecret: return .createSecret(try createSecret())
        case .putSecretValue:
            let secret = try reference()
            let version = try newVersion()
            let stages = try optional { reader throws(DecodingFailure) in try reader.labels(max: StateLimits.labelsPerSecretMax) }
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
            let keys = try list(max: StateLimits.tagKeysPerRequestMax) { reader throws(DecodingFailure) in try reader.tagKey() }
            return .untagResource(secret, keys)
        case .putResourcePolicy: return .putResourcePolicy(try reference(), policy: try text(max: StateLimits.policyBytesMax))
        case .deleteResourcePolicy: return .deleteResourcePolicy(try reference())
        case .recordAccess:
            let day = try day()
            let marks = try list(max: StateLimits.accessMarksPerCommandMax) { reader throws(DecodingFailure) in
                AccessMark(secret: try reader.reference(), version: try reader.versionID())
            }
            return .recordAccess(marks, day: day)
        case .purgeDeletedSecret: return .purgeDeletedSecret(try reference())
        case .changeSecretKey: return .changeSecretKey(try changeSecretKey())
        }
    }

    package mutating func createSecret() throws(DecodingFailure) -> CreateSecret {
        CreateSecret(
            secret: try reference(), description: try optionalText(max: StateLimits.descriptionBytesMax),
            kmsKeyID: try optionalText(max: StateLimits.kmsKeyIDBytesMax), tags: try tags(), type: try optionalText(max: StateLimits.typeBytesMax),
            version: try optional { reader throws(DecodingFailure) in try reader.newVersion() })
    }

    mutating func updateSecret() throws(DecodingFailure) -> UpdateSecret {
        UpdateSecret(
            secret: try reference(), description: try optionalText(max: StateLimits.descriptionBytesMax),
            kmsKeyID: try optionalText(max: StateLimits.kmsKeyIDBytesMax), type: try optionalText(max: StateLimits.typeBytesMax),
            version: try optional { reader throws(DecodingFailure) in try reader.newVersion() })
    }

    private mutating func deletionMode() throws(DecodingFailure) -> DeletionMode {
        try flag() ? .afterWindow(days: try number()) : .immediately
    }

    package mutating func newVersion() throws(DecodingFailure) -> NewVersion {
        let id = try versionID()
        let (kind, expiry, author) = try kindExpiryAndAuthor()
        let fingerprint = try digest()
        return NewVersion(id: id, kind: kind, value: try encryptedValue(), fingerprint: fingerprint, expiry: expiry, author: author)
    }

    package mutating func encryptedValue() throws(DecodingFailure) -> EncryptedValue {
        let keyReference = try text(max: StateLimits.keyReferenceBytesMax, expecting: Keyring.firstDefaultKeyReference)
        let wrappedDataKey = try take(try count(max: StateLimits.wrappedDataKeyBytesMax))
        let ciphertext = try take(try count(max: StateLimits.ciphertextBytesMax))
        // One allocation for both.
        var bytes = [UInt8](capacity: wrappedDataKey.count + ciphertext.count)
        bytes.append(contentsOf: wrappedDataKey)
        bytes.append(contentsOf: ciphertext)
        return EncryptedValue(
            keyReference: keyReference, wrappedDataKey: bytes[..<wrappedDataKey.count], ciphertext: bytes[wrappedDataKey.count...])
    }

    private mutating func tags() throws(DecodingFailure) -> [Tag] {
        try list(max: StateLimits.tagKeysPerRequestMax) { reader throws(DecodingFailure) in try reader.tag() }
    }

    private mutating func optionalVersionID() throws(DecodingFailure) -> VersionID? {
        try optional { reader throws(DecodingFailure) in try reader.versionID() }
    }
}
