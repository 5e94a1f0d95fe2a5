internal import CommandLine

/// Collects what the user should know about an accepted file, as one line for each cause. Holds names, never values.
final class ImportWarnings {
    /// Bounds the memory and the output for a file with very many values.
    static let placesMax = 50

    private var causes: [(text: String, places: [String], count: Int)] = []

    /// - Parameter cause: A constant text: what happened, and what to do.
    /// - Parameter place: The name or line that it applies to.
    func add(_ cause: String, at place: @autoclosure () -> String) {
        let index = causes.firstIndex { $0.text == cause } ?? causes.count
        if index == causes.count { causes.append((cause, [], 0)) }
        causes[index].count += 1
        if causes[index].count <= Self.placesMax { causes[index].places.append(place()) }
    }

    var lines: [String] {
        causes.map { text, places, count in
            let more = count > places.count ? " and \(count - places.count) more" : ""
            return "Warning: \(places.joined(separator: ", "))\(more): \(text).".asOneLine
        }
    }
}

extension [String] {
    /// Joins the keys and indexes that lead to a value, for a message.
    var dottedPath: String { map { $0.truncated(toByteCount: 512) }.joined(separator: ".") }
}

extension String {
    func truncated(toByteCount limit: Int) -> String {
        utf8.count <= limit ? self : String(decoding: utf8.prefix(limit), as: UTF8.self) + "..."
    }
}
