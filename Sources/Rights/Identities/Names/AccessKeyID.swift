/// Access key IDs, which encode the account as AWS's do: four letters, then 80 bits in base32. The first bit is 1, the
/// next 40 are the account number, and the rest are random.
package enum AccessKeyID {
    package enum Prefix: String, Sendable {
        /// A user's key.
        case longTerm = "AKIA"
        /// A session's key.
        case temporary = "ASIA"
    }

    /// The number of random bytes needed for a new ID.
    package static let randomByteCount = 5

    private static let byteCount = 10
    private static let prefixLength = 4
    private static let accountBits: UInt64 = 40
    /// Random bits that share a byte with the account's number.
    private static let sharedByteRandomBits: UInt64 = 7
    private static let accountDigits = 12

    /// - Parameter account: The 12-digit account ID.
    /// - Parameter random: Exactly ``randomByteCount`` random bytes.
    package static func make(prefix: Prefix, account: String, random: [UInt8]) -> String {
        guard let accountNumber = UInt64(account), accountNumber < 1 << accountBits, random.count == randomByteCount
        else {
            preconditionFailure("an id is made of an account's number and \(randomByteCount) random bytes")
        }
        let head = (1 << accountBits | accountNumber) << sharedByteRandomBits | UInt64(random[0] & 0x7F)
        let bytes = (0..<6).reversed().map { UInt8(truncatingIfNeeded: head >> (8 * UInt64($0))) } + random[1...]
        return prefix.rawValue + Base32.encode(bytes)
    }

    /// Extracts the 12-digit account ID from a key ID. Anyone can construct such an ID, so this does not show that the
    /// key exists.
    ///
    /// - Returns: Nil for IDs in another format, such as AWS's legacy one.
    package static func account(of id: String) -> String? {
        guard let bytes = Base32.decode(id.utf8.dropFirst(prefixLength)), bytes.count == byteCount else { return nil }
        let head = bytes[..<6].reduce(UInt64(0)) { $0 << 8 | UInt64($1) } >> sharedByteRandomBits
        guard head >> accountBits == 1 else { return nil }
        let digits = String(head & (1 << accountBits - 1))
        guard digits.utf8.count <= accountDigits else { return nil }
        return String(repeating: "0", count: accountDigits - digits.utf8.count) + digits
    }
}
