/// The notes in the message of a successful rotation step. The cluster keeps a message from its first note onward.
///
/// A step of a personal login says in its first note what it has found out about the user's sessions. Only that
/// position counts, since later notes can quote what a person has written into the secret.
package struct StepNotes: Equatable, Sendable {
    package enum Sessions: Equatable, Sendable {
        case noneLeft
        /// The text has the cause and the remedy, without a final full stop.
        case mayRemain(String)
    }

    package static let marker = "Note: "
    private static let noneLeftPhrase = "no session of the user is left"
    private static let mayRemainPhrase = "open sessions may remain: "
    /// The phrases that must survive the masking of a message.
    package static let phrases = [noneLeftPhrase, mayRemainPhrase]

    package var sessions: Sessions?
    /// The other notes, each without the marker and without a final full stop.
    package var others: [String]

    package init(in message: String) {
        others = message.split(separator: Self.marker, omittingEmptySubsequences: false).dropFirst().map { note in
            var text = note
            while text.last == " " { text.removeLast() }
            return String(text.last == "." ? text.dropLast() : text)
        }
        if others.first == Self.noneLeftPhrase {
            sessions = .noneLeft
        } else if let first = others.first, first.hasPrefix(Self.mayRemainPhrase) {
            sessions = .mayRemain(String(first.dropFirst(Self.mayRemainPhrase.count)))
        }
        if sessions != nil { others.removeFirst() }
        others.removeAll(where: \.isEmpty)
    }

    /// Combines the messages of one attempt's steps. Any step's doubt outweighs another's evidence.
    package init(ofSteps messages: [String]) {
        let steps = messages.map(StepNotes.init(in:))
        let findings = steps.compactMap(\.sessions)
        sessions = findings.last { $0 != .noneLeft } ?? findings.last
        var seen: Set<String> = []
        others = steps.flatMap(\.others).filter { seen.insert($0).inserted }
    }

    /// Returns `message` with these notes in place of its own.
    package func replacingNotes(of message: String) -> String {
        let sessionsNote: [String] =
            switch sessions {
            case nil: []
            case .noneLeft: [Self.noneLeftPhrase]
            case .mayRemain(let reason): [Self.mayRemainPhrase + reason]
            }
        let head = message.firstRange(of: " " + Self.marker).map { message[..<$0.lowerBound] } ?? message[...]
        return head + (sessionsNote + others).map { " \(Self.marker)\($0)." }.joined()
    }
}
