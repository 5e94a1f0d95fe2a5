internal import HTTPServer
internal import State

/// Formats a time as Java does for the US locale, in UTC: `Nov 3, 2026, 4:37:44 PM`.
enum JavaDate {
    static func text(_ time: Timestamp) -> String {
        var date = HTTPDate()
        let text = date.withText(at: time.millisecondsSince1970 / 1_000) { String(decoding: $0, as: UTF8.self) }
        // `text` has the form "Sun, 06 Nov 1994 08:49:37 GMT".
        let words = text.split(separator: " ")
        let hour = Int(words[4].prefix(2)) ?? 0
        let minutesAndSeconds = words[4].dropFirst(2)
        return
            "\(words[2]) \(Int(words[1]) ?? 0), \(words[3]), \(hour % 12 == 0 ? 12 : hour % 12)\(minutesAndSeconds) \(hour < 12 ? "AM" : "PM")"
    }
}
