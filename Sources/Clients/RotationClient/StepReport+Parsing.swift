/// Reads a report out of a step's message, which is all that release 0.13.0 sends and stores.
///
/// `apply` replays logs with this, so its results must never change. New facts belong in the type alone.
extension StepReport {
    private static let stagePhrases: [(stage: Stage, phrase: String)] = [
        (.request, "The request is wrong: "), (.secret, "The secret cannot be rotated: "),
        (.network, "Network failed: "), (.connection, "Connection failed: "), (.login, loginFailedPhrase),
        (.rights, "Rights failed: "), (.userComparison, "The two users differ: "),
    ]
    private static let loginFailedPhrase = "Login failed: "
    private static let currentFailedPhrase = loginFailedPhrase + "AWSCURRENT "
    /// `conclave-database` writes one of these where the server's error code means a refusal. Older runners pass on the
    /// server's English.
    private static let wrongPasswordPhrases = [
        "authentication failed", "28P01", "Access denied", "the password is wrong", "does not have the password",
    ]
    /// Valkey's administrator sees these in the user's ACL, without a login as the user.
    private static let refusingACLPhrases = [
        "does not have the password of AWSCURRENT", " has no user '", "' is off at ",
    ]
    private static let workingPhrases: [Login: String] = [
        .current: "Login: AWSCURRENT works", .pending: "Login: AWSPENDING works",
    ]
    private static let repairablePhrase = "a rotation repairs"

    /// Ends the error of a step whose runner has vanished.
    package static let timeoutPhrase = "has not reported in time."
    package static let displacedMessage = "Another call has ended the test."

    /// The phrases that must survive the masking of a message, for `apply` to find them.
    package static let phrases =
        wrongPasswordPhrases + refusingACLPhrases + workingPhrases.values + [
            loginFailedPhrase, currentFailedPhrase, repairablePhrase, StepNotes.marker, StepNotes.noneLeftPhrase,
            StepNotes.mayRemainPhrase,
        ]

    package init(parsing message: String, isError: Bool) {
        self.init(notes: Self.notes(in: message))
        if isError {
            failedStage = Self.stage(in: message)
            refusal = Self.refusal(in: message)
        } else {
            workingLogins = Set(Self.workingPhrases.filter { message.contains($0.value) }.keys)
        }
    }

    private static func stage(in message: String) -> Stage? {
        if message.hasSuffix(timeoutPhrase) { return .timeout }
        if message == displacedMessage { return .displaced }
        return stagePhrases.first { message.hasPrefix($0.phrase) || message.hasPrefix("DatabaseError: " + $0.phrase) }?
            .stage
    }

    private static func refusal(in message: String) -> Refusal? {
        func mentions(_ phrases: [String]) -> Bool { phrases.contains { message.contains($0) } }
        guard mentions([loginFailedPhrase]) else { return nil }
        guard mentions(wrongPasswordPhrases) else { return mentions(refusingACLPhrases) ? .disabledUser : nil }
        if mentions(refusingACLPhrases + [currentFailedPhrase]) { return .current }
        if mentions([repairablePhrase]) { return .repairable }
        if mentions([loginFailedPhrase + "AWSPENDING "]) { return .pending }
        return mentions([loginFailedPhrase + "the administrator "]) ? .administrator : .other
    }

    /// Only the first note can be about sessions, since later ones can quote what a person has written into the secret.
    private static func notes(in message: String) -> StepNotes {
        var notes = StepNotes()
        notes.others = message.split(separator: StepNotes.marker, omittingEmptySubsequences: false).dropFirst().map {
            var text = $0
            while text.last == " " { text.removeLast() }
            return String(text.last == "." ? text.dropLast() : text)
        }
        if notes.others.first == StepNotes.noneLeftPhrase {
            notes.sessions = .noneLeft
        } else if let first = notes.others.first, first.hasPrefix(StepNotes.mayRemainPhrase) {
            notes.sessions = .mayRemain(String(first.dropFirst(StepNotes.mayRemainPhrase.count)))
        }
        if notes.sessions != nil { notes.others.removeFirst() }
        notes.others.removeAll(where: \.isEmpty)
        return notes
    }
}
