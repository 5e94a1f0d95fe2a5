/// Unique IDs, which stay with an entity through renames. They are never reused, so a new entity with an old name is
/// distinct from the old one.
package enum UniqueID {
    package enum Prefix: String, CaseIterable, Sendable {
        case user = "AIDA"
        case group = "AGPA"
        case role = "AROA"
        case policy = "ANPA"
        case instanceProfile = "AIPA"
    }

    /// The number of random bytes needed for a new ID.
    package static let randomByteCount = 11
    /// The number of digits after the prefix.
    private static let digitCount = 17

    /// - Parameter random: Exactly ``randomByteCount`` random bytes.
    package static func make(_ prefix: Prefix, random: [UInt8]) -> String {
        precondition(random.count == randomByteCount, "an id is made of \(randomByteCount) random bytes")
        return prefix.rawValue + Base32.encode(random).prefix(digitCount)
    }
}
