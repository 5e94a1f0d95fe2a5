/// Parses and formats command-line durations, such as `30m`, `2d` or `1h30m`.
package enum DurationText {
    private static let units: [(letter: Character, seconds: Int64)] = [
        ("d", 86_400), ("h", 3_600), ("m", 60), ("s", 1),
    ]

    /// Formats a duration in the largest unit that divides it evenly.
    package static func text(_ seconds: Int64) -> String {
        units.first { seconds % $0.seconds == 0 }.map { "\(seconds / $0.seconds)\($0.letter)" } ?? ""
    }

    /// Parses one or more numbers with units, from the largest unit to the smallest.
    package static func seconds(_ text: String) throws(CommandFailure) -> Int64 {
        var rest = Substring(text.trimmed.lowercased())
        var total: Int64 = 0
        // Weeks are accepted as input, but formatted as days.
        for (letter, unit) in [("w", 7 * 86_400)] + units {
            guard let end = rest.firstIndex(of: letter), let number = Int64(rest[..<end]),
                (0...100_000_000).contains(number)
            else { continue }
            total += number * unit
            rest = rest[end...].dropFirst().drop { $0 == " " }
        }
        guard rest.isEmpty, total > 0 else {
            throw CommandFailure(description: "'\(text)' is not a length of time like 30m, 1h30m or 2d")
        }
        return total
    }
}
