import ArgumentParser
import State
import Testing

@testable import conclave

struct HoldAdviceTests {
    private typealias Hold = ClusterPermissions.Hold

    @Test(arguments: ClusterPermissions.Hold.allCases)
    func `each hold advises a command that exists`(hold: ClusterPermissions.Hold) throws {
        let words = hold.command(region: "eu-west-1").split(separator: " ").dropFirst().map(String.init)
        _ = try Conclave.parseAsRoot(words + ["--data-dir", "/data"])
        let advice = hold.advice(region: "eu-west-1")
        #expect(hold == .superseded || advice.hasSuffix(hold.command(region: "eu-west-1") + " --data-dir DIRECTORY"))
        let message = hold.message("It waits", region: "eu-west-1")
        #expect(message.hasPrefix("It waits, because \(hold). ") && !message.contains("DIRECTORY"))
        #expect(message.hasSuffix(advice.replacing(" --data-dir DIRECTORY", with: "")))
    }

    @Test func `every hold of a restore or revert ends with one command`() {
        for hold in [Hold.copy, .reverted, .resumeUnfinished, .regionAwaitsResume] {
            #expect(hold.command() == "conclave operator resume")
        }
    }

    /// The commands of `conclave notify` learn only that notifications are paused.
    @Test func `the holds that block notifications share their advice`() {
        #expect(Set(Hold.allCases.filter { $0.blocks(.notify) }.map { $0.advice() }) == [Hold.copy.advice()])
    }
}
