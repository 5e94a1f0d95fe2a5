package import AuditRecords
import Crypto
package import State

/// A KMS key of some account.
package struct KeyID: Hashable, Sendable {
    package let account: AccountID
    let number: UInt128

    /// A UUID of version 4 (RFC 9562, section 5.4).
    package static func random(in account: AccountID) -> KeyID {
        let bits = SecureRandom.identifier()
        let (high, low): (UInt64, UInt64) = (bits.high & ~0xF000 | 0x4000, bits.low >> 2 | 0x8000_0000_0000_0000)
        return KeyID(account: account, number: UInt128(high) << 64 | UInt128(low))
    }

    package var uuid: String { AuditID(high: UInt64(number >> 64), low: UInt64(truncatingIfNeeded: number)).description }
    package var isDefault: Bool { number == DefaultKey.number }
    package var isParameterDefault: Bool { number == ParameterDefaultKey.number }
    /// Whether KMS shows it as managed by AWS.
    var isManaged: Bool { isDefault || isParameterDefault }

    package func arn(in scope: ARNScope) -> String { scope.kmsARN(account: account, "key/" + uuid) }
}

/// Names are read as bytes: reads and writes under a key come this way.
private typealias NameBytes = Slice<UnsafeRawBufferPointer>

extension Slice<UnsafeRawBufferPointer> {
    fileprivate var text: String { String(decoding: self, as: UTF8.self) }

    /// Takes `word` off the front, if it stands there.
    fileprivate mutating func skip(_ word: String) -> Bool {
        guard starts(with: word.utf8) else { return false }
        self = dropFirst(word.utf8.count)
        return true
    }

    /// Takes off what stands before `end`, and that.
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
        for (place, byte) in uuid.enumerated() {
            switch (place == 8 || place == 13 || place == 18 || place == 23, byte) {
            case (true, UInt8(ascii: "-")): continue
            case (false, UInt8(ascii: "0")...UInt8(ascii: "9")): number = number << 4 | UInt128(byte & 0xF)
            case (false, UInt8(ascii: "a")...UInt8(ascii: "f")): number = number << 4 | UInt128(byte & 0xF + 9)
            default: return nil
            }
        }
        self.init(account: account, number: number)
    }
}

/// The material that a key got when it was made, which has the number 1, or by a rotation.
package struct KeyGeneration: Hashable, Sendable {
    package let key: KeyID
    package let number: Int

    /// What ciphertexts name it by.
    package var reference: String { "kms/\(key.account)/\(key.uuid)/\(number)" }
    /// AWS's `KeyMaterialId`. It tells nothing of the material.
    package var materialID: String {
        let text = reference
        return SHA256.hash(text.utf8.span.bytes).hex
    }
}

extension KeyGeneration {
    /// - Returns: Nil for the references of the keyring's own keys.
    package init?(reference: String) {
        guard reference.hasPrefix("kms/") else { return nil }
        let found: KeyGeneration? = reference.utf8.span.bytes.withUnsafeBytes { bytes in
            var rest = bytes[...]
            guard rest.skip("kms/"), let account = AccountID(rest.take(until: "/")), let key = KeyID(account: account, uuid: rest.prefix(36)) else {
                return nil
            }
            return Int(rest.dropFirst(37).text).map { KeyGeneration(key: key, number: $0) }
        }
        guard let found else { return nil }
        self = found
    }

    /// Whether a valid `KmsKeyId` is the id or the ARN of the key that a reference names. It only compares, for `apply` asks at each write.
    package static func isKey(of reference: String, spelledBy name: String) -> Bool {
        reference.utf8.span.bytes.withUnsafeBytes { reference in
            name.utf8.span.bytes.withUnsafeBytes { name in
                let uuid = reference.dropFirst("kms/123456789012/".utf8.count).prefix(36)
                // An alias has no colon.
                guard name.count == 36 || name.dropLast(36).suffix(5).elementsEqual(":key/".utf8) else { return false }
                return name.suffix(36).elementsEqual(uuid)
            }
        }
    }
}

/// What somebody calls a key: its id, an alias, or the ARN of either (kms-api.md section 3).
package enum KeyName: Hashable, Sendable {
    case key(KeyID)
    /// With `alias/`.
    case alias(AccountID, String)

    /// - Parameter account: Whose key is meant by what is no ARN.
    package init(_ text: String, for account: AccountID, in scope: ARNScope) throws(KeyFailure) {
        self = try text.utf8.span.bytes.withUnsafeBytes { bytes throws(KeyFailure) in try Self.read(bytes[...], for: account, in: scope) }
    }

    private static func read(_ whole: NameBytes, for account: AccountID, in scope: ARNScope) throws(KeyFailure) -> KeyName {
        var (owner, rest, isKey) = (account, whole, false)
        if rest.skip("arn:") {
            let (partition, service, region) = (rest.take(until: ":"), rest.take(until: ":"), rest.take(until: ":"))
            let named = AccountID(rest.take(until: ":"))
            isKey = rest.skip("key/")
            guard partition == scope.partition, service == "kms", !region.isEmpty, let named, isKey || rest.starts(with: "alias/".utf8) else {
                throw .notFound("Invalid arn \(whole.text)")
            }
            guard region == scope.region else { throw .notFound("Invalid arn \(region)") }
            owner = named
        }
        if !isKey, rest.starts(with: "alias/".utf8) { return .alias(owner, rest.text) }
        guard let id = KeyID(account: owner, uuid: rest) else {
            // The id of a multi-Region key is valid, though there are none here.
            let isValid = rest.text.hasPrefix("mrk-") && rest.count == 36 && rest.text.dropFirst(4).allSatisfy(\.isHexDigit)
            throw .notFound(isValid ? "Key '\(scope.kmsARN(account: owner, "key/" + rest.text))' does not exist" : "Invalid keyId '\(rest.text)'")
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

    /// What KMS says when there is no such key.
    package func notFound(in scope: ARNScope) -> KeyFailure {
        if case .key = self { .notFound("Key '\(arn(in: scope))' does not exist") } else { .notFound("Alias \(arn(in: scope)) is not found.") }
    }
}

/// Why a key cannot be used, in the words of KMS.
package enum KeyFailure: Error, Hashable, CustomStringConvertible {
    case notFound(String)
    case disabled(arn: String)
    case pendingDeletion(arn: String)

    package var description: String {
        switch self {
        case .notFound(let sentence): sentence
        case .disabled(let arn): "\(arn) is disabled."
        case .pendingDeletion(let arn): "\(arn) is pending deletion."
        }
    }

    package var code: String {
        switch self {
        case .notFound: "NotFoundException"
        case .disabled: "DisabledException"
        case .pendingDeletion: "KMSInvalidStateException"
        }
    }
}

extension ARNScope {
    package func kmsARN(account: AccountID, _ resource: String) -> String { "arn:\(partition):kms:\(region):\(account):\(resource)" }
}

extension AuditFields {
    /// The key's account sees the record, too.
    package mutating func add(key: KeyName, in scope: ARNScope) {
        add(.account, key.account.description)
        add(.resource, key.arn(in: scope))
    }
}
