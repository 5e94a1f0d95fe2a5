package import ArgumentParser
internal import CommandLine

package struct RotateAuthority: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "rotate-authority", abstract: "Replace the cluster's certificate authority, in two steps.",
        discussion: """
            The first step makes a new authority, which nodes and paired regions then trust beside the old one. Give every client the bundle of both, \
            which 'conclave cluster authority' prints, and give applications new tokens. The second step, --finish, replaces all certificates and drops the old authority. The cluster \
            serves meanwhile, and goes on if you end this command; 'conclave cluster status' shows what it waits for.

            Example:
              conclave operator rotate-authority --data-dir /var/lib/conclave
            """)
    /// The node is polled five times a second, so progress is printed at most every two seconds.
    private static let pollsPerLine = 10

    @OptionGroup var node: LocalNodeOptions
    @Flag(
        help:
            "The second step. A client that does not trust the new authority can no longer connect, nor can an application token from before the first step."
    )
    var finish = false
    @Flag(name: .customLong("no-wait"), help: "Exit as soon as the cluster has accepted the request.")
    var endsAtOnce = false

    package init() {}

    package func run() async throws {
        try node.send(RotateAuthorityRequest(finishing: finish))
        if endsAtOnce { return node.printSuccess("The step has begun. 'conclave cluster status' shows how far it is.") }
        var printedSummary = ""
        for poll in 1... {
            guard let report = try report(), isRunning(report) else { break }
            if node.format == .text, poll.isMultiple(of: Self.pollsPerLine), report.summary != printedSummary {
                FileHandles.print(report.summary + "\n")
                printedSummary = report.summary
            }
            try await Task.sleep(for: .milliseconds(200))
        }
        node.printSuccess(finish ? Self.secondStepMessage : Self.firstStepMessage)
    }

    private static let firstStepMessage = """
        Nodes and paired regions trust the old and the new authority. Next:
        1. Give every client, and pods that join, the bundle of both: conclave cluster authority
           Runners need it too, or rotations stop. People get it with their next: conclave login
           Give applications new tokens, since the next step stops older ones: conclave access key create NAME
        2. Run: conclave operator rotate-authority --finish
        """
    private static let secondStepMessage = """
        No node and no paired region trusts the old authority any more, and unused tokens for nodes and regions are void. Next:
        1. Give every client, and pods that join, the bundle without it: conclave cluster authority
        2. Save a snapshot, here and in each paired region: an older one brings the old authority back.
        """

    private func isRunning(_ report: CARotationReport) -> Bool {
        finish ? report.phase != .trusting : report.phase == .trusting && report.isWaiting
    }

    private func report() throws(CommandFailure) -> CARotationReport? {
        do { return try node.status().status.authorityRotation } catch {
            throw CommandFailure("the authority rotation goes on, but cannot be watched from here: \(error)")
        }
    }
}
