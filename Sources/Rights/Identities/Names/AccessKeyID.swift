/// Ids of access keys, which tell the account as AWS's do: behind four letters stand 80 bits in base32. The first is 1, the next 40 are the
/// account's number, the rest is random.
package enum AccessKeyID {
    package enum Prefix: String, Sendable {
        /// Of a user.
        case longTerm = "AKIA"
        /// Of a session.
        case temporary = "ASIA"
    }

    /// How many random bytes a new id takes.
    package static let randomByteCount = 5

    private static let byteCount = 10
    private static let prefixCount = 4
    private static let accountBits: UInt64 = 40
    /// Random bits that share a byte with the account's number.
    private static let sharedBits: UInt64 = 7
    private static let accountDigits = 12

    /// - Parameters:
    ///   - account: 12 digits.
    ///   - random: As many as ``randomByteCount``.
    package static func make(prefix: Prefix, account: String, random: [UInt8]) -> String {
        guard let number = UInt64(account), number < 1 << accountBits, random.count == randomByteCount else {
            preconditionFailure("an id is made of an account's number and \(randomByteCount) random bytes")
        }
        let head = (1 << accountBits | number) << sharedBits | UInt64(random[0] & 0x7F)
        let bytes = (0..<6).reversed().map { UInt8(truncatingIfNeeded: head >> (8 * UInt64($0))) } + random[1...]
        return prefix.rawValue + Base32.encode(bytes)
    }

    /// The account that an id tells, 12 digits. Anybody can write such an id, so this says nothing about whether the key exists.
    ///
    /// - Returns: Nil for ids of another form, such as AWS's of old.
    package static func account(of id: String) -> String? {
        guard let bytes = Base32.decode(id.utf8.dropFirst(prefixCount)), bytes.count == byteCount else { return nil }
        let head = bytes[..<6].reduce(UInt64(0)) { $0 << 8 | UInt64($1) } >> sharedBits
        guard head >> accountBits == 1 else { return nil }
        let digits = String(head & (1 << accountBits - 1))
        guard digits.utf8.count <= accountDigits else { return nil }
        return String(repeating: "0", count: accountDigits - digits.utf8.count) + digits
    }
}
