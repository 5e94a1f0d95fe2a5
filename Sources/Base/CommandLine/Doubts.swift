/// The reasons to think that a write would store something that nobody meant. A command collects them all, and calls
/// ``refuse(unlessForced:)`` before its first write. They hold names and line numbers, never values.
package struct Doubts: Sendable {
    /// Bounds the memory and the message for a file with very many values.
    package static let placesMax = 50

    private var causes: [(text: String, places: [String], count: Int)] = []

    package init() {}

    package var isEmpty: Bool { causes.isEmpty }

    /// - Parameter cause: What is doubtful and what to do, without a final full stop. Equal causes share a line.
    /// - Parameter place: The name or line that it applies to.
    package mutating func add(_ cause: String, at place: @autoclosure () -> String) {
        let index = causes.firstIndex { $0.text == cause } ?? causes.count
        if index == causes.count { causes.append((cause, [], 0)) }
        causes[index].count += 1
        if causes[index].count <= Self.placesMax { causes[index].places.append(place()) }
    }

    /// One line for each cause, which starts with its places.
    package var lines: [String] {
        causes.map { text, places, count in "\(places.listed(of: count)): \(text).".asOneLine }
    }

    /// Throws if there is a doubt, unless the user has passed `--force`.
    package func refuse(unlessForced isForced: Bool) throws(CommandFailure) {
        guard !isEmpty, !isForced else { return }
        throw CommandFailure(
            (["nothing was stored; correct this, or add --force to store it as it is:"] + lines.map { "  " + $0 })
                .joined(separator: "\n"))
    }
}
