import RotationClient
import Testing

struct StepNotesTests {
    private static let evidence = "Note: no session of the user is left."

    @Test(arguments: [StepNotes.Sessions.noneLeft, .mayRemain("it has replicas. End them there"), nil])
    func `the note on sessions comes first, and is read back`(sessions: StepNotes.Sessions?) {
        let message = "The password is set. Note: it stays locked. Note: it has lost a role."
        var notes = StepNotes(in: message)
        #expect(notes.others == ["it stays locked", "it has lost a role"])
        notes.sessions = sessions
        #expect(notes.replacingNotes(of: message).hasPrefix("The password is set. Note: "))
        #expect(StepNotes(in: notes.replacingNotes(of: message)) == notes)
    }

    @Test func `quoted or truncated text is no evidence`() {
        #expect(StepNotes(in: "Note: the runner could not log in to x. \(Self.evidence)").sessions == nil)
        #expect(StepNotes(in: String(Self.evidence.dropLast(4))).sessions == nil)
    }

    @Test func `a doubt of any step outweighs the evidence of another`() {
        let steps = ["Note: open sessions may remain: a. Note: b.", "", "\(Self.evidence) Note: b."]
        for notes in [StepNotes(ofSteps: steps), StepNotes(ofSteps: steps.reversed())] {
            #expect(notes.sessions == .mayRemain("a") && notes.others == ["b"])
        }
    }
}
