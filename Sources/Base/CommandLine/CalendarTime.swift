internal import Encodings

/// The fields of a written date and time: ISO 8601, and what `date`, PostgreSQL and journald print in English.
struct CalendarTime {
    private static let months = [
        "JANUARY", "FEBRUARY", "MARCH", "APRIL", "MAY", "JUNE", "JULY", "AUGUST", "SEPTEMBER", "OCTOBER", "NOVEMBER",
        "DECEMBER",
    ]
    /// Starts with the weekday of 1 January 1970.
    private static let weekdays = ["THURSDAY", "FRIDAY", "SATURDAY", "SUNDAY", "MONDAY", "TUESDAY", "WEDNESDAY"]
    /// The abbreviations that the tz database uses for several offsets.
    private static let ambiguousZones = ["CDT", "CST", "IST", "PST"]
    /// Minutes east of UTC.
    private static let zones = [
        "Z": 0, "UTC": 0, "GMT": 0, "WET": 0, "WEST": 60, "BST": 60, "CET": 60, "CEST": 120, "EET": 120, "EEST": 180,
        "MSK": 180, "IDT": 180, "WAT": 60, "CAT": 120, "SAST": 120, "EAT": 180, "PKT": 300, "WIB": 420, "WITA": 480,
        "WIT": 540, "HKT": 480, "JST": 540, "KST": 540, "AWST": 480, "ACST": 570, "ACDT": 630, "AEST": 600,
        "AEDT": 660, "NZST": 720, "NZDT": 780, "NST": -210, "NDT": -150, "AST": -240, "ADT": -180, "EST": -300,
        "EDT": -240, "MST": -420, "MDT": -360, "PDT": -420, "AKST": -540, "AKDT": -480, "HST": -600, "HDT": -540,
        "MET": 60, "MEST": 120, "CHST": 600, "SST": -660,
    ]

    private var scanner: TextScanner
    private var weekday: Int?
    private var year: Int?
    private var month = 0
    private var day = 0
    /// Nil for a date alone, which means 00:00 UTC.
    private var clock: (hour: Int, minute: Int, second: Int)?
    private var milliseconds: Int64 = 0
    private var zoneName = ""
    /// Nil if the zone is missing or uncertain.
    private var offsetSeconds: Int?

    /// Whether all that follows the zone is another name for it: `[Europe/Paris]`, JavaScript's `(Central European
    /// Standard Time)`, or the abbreviation that Go prints after the offset.
    private var endsWithZone: Bool {
        let rest = scanner.rest.trimmed
        return rest.isEmpty || ["[]", "()"].contains(rest.prefix(1) + rest.suffix(1))
            || Self.ambiguousZones.contains(rest) || Self.zones[rest].map { $0 * 60 == offsetSeconds } == true
    }

    /// Checks only the syntax.
    init?(_ text: String) {
        scanner = TextScanner(text.uppercased())
        weekday = takeName(of: Self.weekdays)
        guard readDate() else { return nil }
        if scanner.isAtEnd, year != nil { return }
        scanner.skip(oneOf: "T")
        guard readClock() else { return nil }
        // PostgreSQL prints the year before the zone, and `date` after it.
        readYearIfMissing()
        guard readZone() else { return nil }
        readYearIfMissing()
        // Further digits could be meant to change the time.
        guard scanner.rest.first == "[" || !scanner.rest.contains(where: \.isNumber) else { return nil }
    }

    /// - Throws: If the time does not exist, or is uncertain.
    func millisecondsSince1970() throws(InvalidValue) -> Int64 {
        guard let year else {
            throw InvalidValue("has no year; write it like 2026-01-31T12:00:00Z, as 'journalctl -o short-iso' does")
        }
        let (hour, minute, second) = clock ?? (0, 0, 0)
        // ISO 8601 allows a leap second, and 24:00 for the end of a day.
        guard let date = CivilDate(year: year, month: month, day: day),
            hour < 24 && minute < 60 && second <= 60 || (hour, minute, second, milliseconds) == (24, 0, 0, 0)
        else { throw InvalidValue("is not a time: that day or time of day does not exist") }
        if let weekday, (date.daysSince1970 - Int64(weekday)) % 7 != 0 {
            throw InvalidValue("does not exist: that date is on another day of the week")
        }
        guard let offset = clock == nil ? 0 : offsetSeconds else {
            throw InvalidValue(
                zoneName.isEmpty
                    ? "has no time zone; add Z for UTC, or an offset like +01:00"
                    : "has an ambiguous or unknown time zone; replace \(zoneName) with an offset like +01:00")
        }
        guard endsWithZone else { throw InvalidValue("has text after its time zone; remove that text") }
        return (date.daysSince1970 * 86_400 + Int64(hour * 3_600 + minute * 60 + second - offset)) * 1_000
            + milliseconds
    }

    /// Reads `2026-01-31`, `20260131`, `Jan 31` or `31 Jan`, the last two with an optional year.
    private mutating func readDate() -> Bool {
        var monthIndex = takeName(of: Self.months)
        let digits = scanner.takeDigits()
        guard let number = Int(digits) else { return false }
        if monthIndex == nil, digits.count == 8 {
            (year, month, day) = (number / 10_000, number / 100 % 100, number % 100)
        } else if monthIndex == nil, digits.count == 4 {
            guard scanner.skip(oneOf: "-"), let month = Int(scanner.takeDigits()), scanner.skip(oneOf: "-"),
                let day = Int(scanner.takeDigits())
            else { return false }
            (year, self.month, self.day) = (number, month, day)
        } else {
            skipSeparator()
            monthIndex = monthIndex ?? takeName(of: Self.months)
            guard let monthIndex else { return false }
            (month, day) = (monthIndex + 1, number)
            readYearIfMissing()
        }
        skipSeparator()
        return true
    }

    private mutating func readYearIfMissing() {
        var ahead = scanner
        let digits = ahead.takeDigits()
        guard year == nil, digits.count == 4 else { return }
        year = Int(digits)
        scanner = ahead
        scanner.skipSpaces()
    }

    private mutating func readClock() -> Bool {
        guard var fields = takeClockFields() else { return false }
        if fields.count == 3 { milliseconds = scanner.takeFractionAsMilliseconds() }
        fields += [0, 0]
        scanner.skipSpaces()
        if let startHour = scanner.takeWord({ ["AM": 0, "PM": 12][$0] }) {
            guard (1...12).contains(fields[0]) else { return false }
            fields[0] = startHour + fields[0] % 12
            scanner.skipSpaces()
        }
        clock = (fields[0], fields[1], fields[2])
        return true
    }

    /// Reads an abbreviation, an offset, `UTC` with an offset, or nothing.
    private mutating func readZone() -> Bool {
        zoneName = scanner.take(while: \.isLetter)
        offsetSeconds = Self.zones[zoneName].map { $0 * 60 }
        let sign = scanner.rest.first == "-" ? -1 : 1
        if ["", "UTC", "GMT"].contains(zoneName), scanner.skip(oneOf: "+-") {
            guard let fields = takeClockFields().map({ $0 + [0, 0] }), fields[0] < 24, fields[1] < 60, fields[2] < 60
            else { return false }
            offsetSeconds = sign * (fields[0] * 3_600 + fields[1] * 60 + fields[2])
        }
        scanner.skipSpaces()
        return true
    }

    /// Takes hours, and optionally minutes and seconds, with or without colons.
    private mutating func takeClockFields() -> [Int]? {
        let digits = scanner.takeDigits()
        guard let number = Int(digits) else { return nil }
        if digits.count == 4 { return [number / 100, number % 100] }
        if digits.count == 6 { return [number / 10_000, number / 100 % 100, number % 100] }
        var fields = [number]
        while fields.count < 3, scanner.skip(oneOf: ":") {
            guard let field = Int(scanner.takeDigits()) else { return nil }
            fields.append(field)
        }
        return digits.count <= 2 ? fields : nil
    }

    /// Takes a name or at least its first three letters, and returns its index.
    private mutating func takeName(of names: [String]) -> Int? {
        let index = scanner.takeWord { word in names.firstIndex { word.count >= 3 && $0.hasPrefix(word) } }
        if index != nil { skipSeparator() }
        return index
    }

    private mutating func skipSeparator() {
        scanner.skip(oneOf: ",")
        scanner.skipSpaces()
    }
}

extension TextScanner {
    /// Takes an optional fraction of a second. Digits beyond milliseconds are dropped.
    mutating func takeFractionAsMilliseconds() -> Int64 {
        skip(oneOf: ".,") ? Int64((takeDigits() + "000").prefix(3)) ?? 0 : 0
    }
}
