/// Ids that stay with a thing for its life, whatever its name. They are never given again, so a new thing of an old name is another one.
package enum UniqueID {
    package enum Prefix: String, CaseIterable, Sendable {
        case user = "AIDA"
        case group = "AGPA"
        case role = "AROA"
        case policy = "ANPA"
        case instanceProfile = "AIPA"
    }

    /// How many random bytes a new id takes.
    package static let randomByteCount = 11
    /// Digits behind the prefix.
    private static let digitCount = 17

    /// - Parameter random: As many as ``randomByteCount``.
    package static func make(_ prefix: Prefix, random: [UInt8]) -> String {
        precondition(random.count == randomByteCount, "an id is made of \(randomByteCount) random bytes")
        return prefix.rawValue + Base32.encode(random).prefix(digitCount)
    }
}
