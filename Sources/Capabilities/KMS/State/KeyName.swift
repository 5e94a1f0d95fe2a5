package import AuditRecords
import Crypto
package import State

/// Identifies a KMS key by account and UUID.
package struct KeyID: Hashable, Sendable {
    package let account: AccountID
    package let uuidValue: UInt128

    package init(account: AccountID, uuidValue: UInt128) {
        self.account = account
        self.uuidValue = uuidValue
    }

    /// Creates an ID with a version 4 UUID (RFC 9562, section 5.4).
    package static func random(in account: AccountID) -> KeyID {
        let bits = SecureRandom.identifier()
        let high: UInt64 = bits.high & ~0xF000 | 0x4000
        let low: UInt64 = bits.low >> 2 | 0x8000_0000_0000_0000
        return KeyID(account: account, uuidValue: UInt128(high) << 64 | UInt128(low))
    }

    package var uuid: String {
        AuditID(high: UInt64(uuidValue >> 64), low: UInt64(truncatingIfNeeded: uuidValue)).description
    }
    package var isDefault: Bool { uuidValue == DefaultKey.uuidValue }
    package var isParameterDefault: Bool { uuidValue == ParameterDefaultKey.uuidValue }
    /// Whether KMS reports the key as AWS managed.
    var isAWSManaged: Bool { isDefault || isParameterDefault }

    package func arn(in scope: ARNScope) -> String { scope.kmsARN(account: account, "key/" + uuid) }

    /// Names the material of a signing or HMAC key. No ``KeyGeneration`` has this reference, so nothing that encrypts
    /// or decrypts can find or unwrap that material.
    var signingReference: String { "kms-signing/\(account)/\(uuid)" }

    init?(signingReference: String) {
        let parts = signingReference.split(separator: "/")
        guard parts.count == 3, parts[0] == "kms-signing",
            let generation = KeyGeneration(reference: "kms/\(parts[1])/\(parts[2])/1")
        else { return nil }
        self = generation.key
    }
}

/// Key names are parsed as raw bytes for speed, since every read and write under a KMS key parses one.
private typealias NameBytes = Slice<UnsafeRawBufferPointer>

extension Slice<UnsafeRawBufferPointer> {
    fileprivate var text: String { String(decoding: self, as: UTF8.self) }

    /// Removes `prefixText` from the front if it is there, and returns whether it was.
    fileprivate mutating func skipPrefix(_ prefixText: String) -> Bool {
        guard starts(with: prefixText.utf8) else { return false }
        self = dropFirst(prefixText.utf8.count)
        return true
    }

    /// Removes and returns the text before `end`, and also removes `end`.
    fileprivate mutating func take(until end: Unicode.Scalar) -> String {
        let field = prefix { $0 != UInt8(ascii: end) }
        self = dropFirst(field.count + 1)
        return field.text
    }
}

extension KeyID {
    fileprivate init?(account: AccountID, uuid: NameBytes) {
        guard uuid.count == 36 else { return nil }
        var number: UInt128 = 0
        for (offset, byte) in uuid.enumerated() {
            switch (offset == 8 || offset == 13 || offset == 18 || offset == 23, byte) {
            case (true, UInt8(ascii: "-")): continue
            case (false, UInt8(ascii: "0")...UInt8(ascii: "9")): number = number << 4 | UInt128(byte & 0xF)
            case (false, UInt8(ascii: "a")...UInt8(ascii: "f")): number = number << 4 | UInt128(byte & 0xF + 9)
            default: return nil
            }
        }
        self.init(account: account, uuidValue: number)
    }
}

/// One version of a key's material. Generation 1 is created with the key, and each rotation adds another.
package struct KeyGeneration: Hashable, Sendable {
    package let key: KeyID
    package let number: Int

    /// The string by which ciphertexts identify this generation.
    package var reference: String { "kms/\(key.account)/\(key.uuid)/\(number)" }
    /// AWS's `KeyMaterialId`. It reveals nothing about the material.
    package var materialID: String {
        let text = reference
        return SHA256.hash(text.utf8.span.bytes).hex
    }
}

extension KeyGeneration {
    /// - Returns: Nil for the references of the keyring's own keys.
    package init?(reference: String) {
        guard reference.hasPrefix("kms/") else { return nil }
        let parsed: KeyGeneration? = reference.utf8.span.bytes.withUnsafeBytes { bytes in
            var rest = bytes[...]
            guard rest.skipPrefix("kms/"), let account = AccountID(rest.take(until: "/")),
                let key = KeyID(account: account, uuid: rest.prefix(36))
            else {
                return nil
            }
            return Int(rest.dropFirst(37).text).map { KeyGeneration(key: key, number: $0) }
        }
        guard let parsed else { return nil }
        self = parsed
    }

    /// Whether a valid `KmsKeyId` is the ID or ARN of the key in `reference`. It compares bytes without parsing,
    /// because `apply` calls it on every write.
    package static func isKey(of reference: String, namedBy name: String) -> Bool {
        reference.utf8.span.bytes.withUnsafeBytes { reference in
            name.utf8.span.bytes.withUnsafeBytes { name in
                let uuid = reference.dropFirst("kms/123456789012/".utf8.count).prefix(36)
                // Aliases contain no colon, so an alias cannot match `:key/`.
                guard name.count == 36 || name.dropLast(36).suffix(5).elementsEqual(":key/".utf8) else { return false }
                return name.suffix(36).elementsEqual(uuid)
            }
        }
    }
}

/// A reference to a key: its ID, an alias, or the ARN of either (kms-api.md section 3).
package enum KeyName: Hashable, Sendable {
    case key(KeyID)
    /// The name includes the `alias/` prefix.
    case alias(AccountID, String)

    /// - Parameter account: The account to assume if `text` is not an ARN.
    package init(_ text: String, for account: AccountID, in scope: ARNScope) throws(KeyFailure) {
        self = try text.utf8.span.bytes.withUnsafeBytes { bytes throws(KeyFailure) in
            try Self.parse(bytes[...], for: account, in: scope)
        }
    }

    private static func parse(_ input: NameBytes, for account: AccountID, in scope: ARNScope) throws(KeyFailure)
        -> KeyName
    {
        var owner = account
        var rest = input
        var isKey = false
        if rest.skipPrefix("arn:") {
            let partition = rest.take(until: ":")
            let service = rest.take(until: ":")
            let region = rest.take(until: ":")
            let arnAccount = AccountID(rest.take(until: ":"))
            isKey = rest.skipPrefix("key/")
            guard partition == scope.partition, service == "kms", !region.isEmpty, let arnAccount,
                isKey || rest.starts(with: "alias/".utf8)
            else {
                throw .notFound("Invalid arn \(input.text)")
            }
            guard region == scope.region else { throw .notFound("Invalid arn \(region)") }
            owner = arnAccount
        }
        if !isKey, rest.starts(with: "alias/".utf8) { return .alias(owner, rest.text) }
        guard let id = KeyID(account: owner, uuid: rest) else {
            // A multi-Region key ID is well-formed, although no such keys exist here.
            let isMultiRegionKeyID =
                rest.text.hasPrefix("mrk-") && rest.count == 36 && rest.text.dropFirst(4).allSatisfy(\.isHexDigit)
            throw .notFound(
                isMultiRegionKeyID
                    ? "Key '\(scope.kmsARN(account: owner, "key/" + rest.text))' does not exist"
                    : "Invalid keyId '\(rest.text)'")
        }
        return .key(id)
    }

    package var account: AccountID {
        switch self {
        case .key(let id): id.account
        case .alias(let account, _): account
        }
    }

    package func arn(in scope: ARNScope) -> String {
        switch self {
        case .key(let id): id.arn(in: scope)
        case .alias(let account, let name): scope.kmsARN(account: account, name)
        }
    }

    /// The error that KMS returns when the key does not exist.
    package func notFound(in scope: ARNScope) -> KeyFailure {
        if case .key = self {
            .notFound("Key '\(arn(in: scope))' does not exist")
        } else {
            .notFound("Alias \(arn(in: scope)) is not found.")
        }
    }
}

/// Why a key cannot be used, with the messages of AWS KMS.
package enum KeyFailure: Error, Hashable, CustomStringConvertible {
    case notFound(String)
    case disabled(arn: String)
    case pendingDeletion(arn: String)
    case wrongUsage(arn: String, KeyUsage, operation: String)

    package var description: String {
        switch self {
        case .notFound(let message): message
        case .disabled(let arn): "\(arn) is disabled."
        case .pendingDeletion(let arn): "\(arn) is pending deletion."
        case .wrongUsage(let arn, let usage, let operation):
            "\(arn) key usage is \(usage.rawValue) which is not valid for \(operation)."
        }
    }

    package var code: String {
        switch self {
        case .notFound: "NotFoundException"
        case .disabled: "DisabledException"
        case .pendingDeletion: "KMSInvalidStateException"
        case .wrongUsage: "InvalidKeyUsageException"
        }
    }
}

extension ARNScope {
    package func kmsARN(account: AccountID, _ resource: String) -> String {
        "arn:\(partition):kms:\(region):\(account):\(resource)"
    }
}

extension AuditFields {
    /// Adds the key and its account, so that the key's account can also see the audit record.
    package mutating func add(key: KeyName, in scope: ARNScope) {
        add(.account, key.account.description)
        add(.resource, key.arn(in: scope))
    }
}
