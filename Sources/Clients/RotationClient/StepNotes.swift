/// What a successful step has to tell the operator.
package struct StepNotes: Equatable, Sendable {
    /// What a step of a personal login has found out about the user's sessions.
    package enum Sessions: Equatable, Sendable {
        case noneLeft
        /// The text has the cause and the remedy, without a final full stop.
        case mayRemain(String)
    }

    /// Begins each note in a message. The cluster keeps a successful step's message from its first note onward.
    package static let marker = "Note: "
    static let noneLeftPhrase = "no session of the user is left"
    static let mayRemainPhrase = "open sessions may remain: "

    package var sessions: Sessions?
    /// The other notes, each without the marker and without a final full stop.
    package var others: [String] = []

    package init() {}

    /// Combines the notes of one attempt's steps. Any step's doubt outweighs another's evidence.
    package init(ofSteps steps: [StepNotes]) {
        let findings = steps.compactMap(\.sessions)
        sessions = findings.last { $0 != .noneLeft } ?? findings.last
        var seen: Set<String> = []
        others = steps.flatMap(\.others).filter { seen.insert($0).inserted }
    }

    /// The end of a step's message: each note with a space and the marker before it.
    package var text: String {
        let sessionsNote: [String] =
            switch sessions {
            case nil: []
            case .noneLeft: [Self.noneLeftPhrase]
            case .mayRemain(let reason): [Self.mayRemainPhrase + reason]
            }
        return (sessionsNote + others).map { " \(Self.marker)\($0)." }.joined()
    }
}
