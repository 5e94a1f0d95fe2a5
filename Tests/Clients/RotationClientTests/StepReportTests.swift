import JSON
import RotationClient
import Testing

struct StepReportTests {
    private static let evidence = "Note: no session of the user is left."

    private func notes(in message: String) -> StepNotes { StepReport(parsing: message, isError: false).notes }

    @Test(arguments: [StepNotes.Sessions.noneLeft, .mayRemain("it has replicas. End them there"), nil])
    func `the note on sessions comes first, and is read back`(sessions: StepNotes.Sessions?) {
        var parsed = notes(in: "The password is set. Note: it stays locked. Note: it has lost a role.")
        #expect(parsed.others == ["it stays locked", "it has lost a role"])
        parsed.sessions = sessions
        #expect(notes(in: "The password is set." + parsed.text) == parsed)
    }

    @Test func `quoted or truncated text is no evidence`() {
        #expect(notes(in: "Note: the runner could not log in to x. \(Self.evidence)").sessions == nil)
        #expect(notes(in: String(Self.evidence.dropLast(4))).sessions == nil)
    }

    @Test func `a doubt of any step outweighs the evidence of another`() {
        let steps = ["Note: open sessions may remain: a. Note: b.", "", "\(Self.evidence) Note: b."].map(notes)
        for notes in [StepNotes(ofSteps: steps), StepNotes(ofSteps: steps.reversed())] {
            #expect(notes.sessions == .mayRemain("a") && notes.others == ["b"])
        }
    }

    /// Nodes of both releases apply the same log, in which a user's function can have written any text.
    @Test func `every mix of phrases decides as in release 13`() {
        let passwords = [
            "authentication failed", "28P01", "Access denied", "the password is wrong", "does not have the password",
        ]
        let acl = ["does not have the password of AWSCURRENT", " has no user '", "' is off at "]
        let (current, pending) = ("Login: AWSCURRENT works", "Login: AWSPENDING works")
        let beginnings = ["", "AWSCURRENT ", "AWSPENDING ", "the administrator "].map { "Login failed: " + $0 }
        let phrases = [""] + beginnings + passwords + acl + [current, pending, "a rotation repairs"]
        for message in phrases.flatMap({ a in phrases.flatMap { b in phrases.map { "\(a);\(b);\($0)" } } }) {
            func has(_ phrases: [String]) -> Bool { phrases.contains { message.contains($0) } }
            let isRefused = has(["Login failed: "]) && has(passwords)
            let isCurrentRefused =
                isRefused && has(["Login failed: AWSCURRENT "]) || has(["Login failed: "]) && has(acl)
            let (failure, success) = (
                StepReport(parsing: message, isError: true), StepReport(parsing: message, isError: false)
            )
            #expect(
                failure.hasFailedLogin == isRefused && failure.isCurrentLoginRefused == isCurrentRefused, "\(message)")
            #expect(success.workingLogins.contains(.current) == has([current]), "\(message)")
            #expect(success.workingLogins.contains(.pending) == has([pending]), "\(message)")
            #expect(failure.workingLogins.isEmpty && success.refusal == nil)
        }
    }

    @Test func `an event without a report is parsed, and one with a report is not`() throws {
        func report(_ more: String) throws -> StepReport {
            let text = #"{"Kind": "testFailed", "Detail": "DatabaseError: Network failed: no route."\#(more)}"#
            return StepReport(event: try JSONReader.read(text.utf8.span.bytes))
        }
        #expect(try report("") == StepReport(failedStage: .network))
        #expect(
            try report(#", "Report": {"FailedStage": "rights", "Refusal": "of a later release"}"#)
                == StepReport(failedStage: .rights))
    }
}
