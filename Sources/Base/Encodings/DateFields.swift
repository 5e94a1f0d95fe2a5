/// The numeric fields of a date in a fixed format.
package struct DateFields {
    package private(set) var numbers: [Int] = []

    /// - Parameter pattern: `#` matches a digit, `|` separates two adjacent numbers, and any other character matches
    ///   itself.
    package init?(_ text: some Collection<UInt8>, pattern: String) {
        var rest = text[...]
        var isInNumber = false
        for symbol in pattern.utf8 {
            defer { isInNumber = symbol == UInt8(ascii: "#") }
            if symbol == UInt8(ascii: "|") { continue }
            guard let byte = rest.popFirst() else { return nil }
            if symbol == UInt8(ascii: "#"), (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) {
                numbers.append((isInNumber ? numbers.removeLast() * 10 : 0) + Int(byte - UInt8(ascii: "0")))
            } else if byte != symbol || symbol == UInt8(ascii: "#") {
                return nil
            }
        }
        guard rest.isEmpty else { return nil }
    }

    /// Interprets the numbers as year, month, day and optionally hour, minute and second, in UTC. Returns nil for an
    /// invalid date or time.
    package func secondsSince1970(addingYears years: Int = 0) -> Int64? {
        let fields = numbers + [0, 0, 0]
        guard let date = CivilDate(year: fields[0] + years, month: fields[1], day: fields[2]), fields[3] < 24,
            fields[4] < 60,
            fields[5] <= 60
        else { return nil }
        return date.daysSince1970 * 86_400 + Int64(fields[3] * 3_600 + fields[4] * 60 + fields[5])
    }
}
