import Crypto
import Encodings
package import State

/// The six characters behind the name in a secret's ARN. New with every creation, so a name that was deleted and made again
/// has another ARN.
package struct ARNSuffix: ByteExactText {
    /// Length, in characters.
    package static let characterCount = 6
    /// Letters of both cases and digits, as seen in real ARNs.
    private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789".utf8)

    package let rawValue: String

    /// - Parameter text: Six ASCII letters or digits; nil for anything else.
    package init?(_ text: String) {
        guard text.utf8.count == Self.characterCount,
            text.utf8.span.withUnsafeBufferPointer({ $0.allSatisfy(\.isASCIIAlphanumeric) })
        else { return nil }
        rawValue = text
    }

    /// A new suffix, for the proposer of a `createSecret`.
    package static func random(using generator: inout some RandomNumberGenerator) -> ARNSuffix {
        let characters = (0..<characterCount).map { _ in alphabet[Int.random(in: alphabet.indices, using: &generator)] }
        guard let suffix = ARNSuffix(String(decoding: characters, as: UTF8.self)) else {
            preconditionFailure("six characters of the alphabet are a suffix")
        }
        return suffix
    }

    /// A new suffix from the system's generator.
    package static func random() -> ARNSuffix {
        var generator = SecureRandom.Generator()
        return random(using: &generator)
    }
}

/// The full ARN of a secret: `arn:<partition>:secretsmanager:<region>:<account>:secret:<name>-<suffix>`.
package struct SecretARN: Hashable, Sendable, CustomStringConvertible {
    package var partition: String
    package var region: String
    package var account: AccountID
    package var name: SecretName
    package var suffix: ARNSuffix

    package init(partition: String, region: String, account: AccountID, name: SecretName, suffix: ARNSuffix) {
        self.partition = partition
        self.region = region
        self.account = account
        self.name = name
        self.suffix = suffix
    }

    /// The ARN as text.
    package var description: String { withUTF8 { $0.withUnsafeBytes { String(decoding: $0, as: UTF8.self) } } }

    /// Lends the bytes of the text. Written in one go: every request needs some of them.
    func withUTF8<Result>(_ body: (RawSpan) -> Result) -> Result {
        let room = 64 + partition.utf8.count + region.utf8.count + name.rawValue.utf8.count
        return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: room) { text in
            var count = Self.write("arn:", partition, to: text, at: 0)
            count = Self.write(":secretsmanager:", region, to: text, at: count)
            count = Self.write(":", account.description, to: text, at: count)
            count = Self.write(":secret:", name.rawValue, to: text, at: count)
            count = Self.write("-", suffix.rawValue, to: text, at: count)
            return body(UnsafeRawBufferPointer(start: text.baseAddress, count: count).bytes)
        }
    }

    /// Inlined, so that each `lead` is copied as a constant.
    ///
    /// - Returns: Where the text goes on.
    @inline(__always)
    private static func write(_ lead: StaticString, _ piece: consuming String, to text: UnsafeMutableBufferPointer<UInt8>, at start: Int) -> Int {
        let next = lead.withUTF8Buffer { text[start...].initialize(fromContentsOf: $0) }
        return piece.withUTF8 { text[next...].initialize(fromContentsOf: $0) }
    }

    package var secretKey: SecretKey { SecretKey(account: account, name: name) }

    /// What a command names the secret by.
    package var reference: SecretReference { SecretReference(name: name, suffix: suffix) }
}

/// A secret as its proposer resolved it, within the account of the mutation.
///
/// `apply` compares the suffix with the stored one: after a deletion and a new creation in the meantime the command must not
/// hit the new secret, for which its value was not encrypted.
package struct SecretReference: Hashable, Sendable {
    package var name: SecretName
    package var suffix: ARNSuffix

    package init(name: SecretName, suffix: ARNSuffix) {
        self.name = name
        self.suffix = suffix
    }
}
