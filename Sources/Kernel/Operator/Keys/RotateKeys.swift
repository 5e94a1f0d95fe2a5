package import ArgumentParser
internal import CommandLine

package struct RotateKeys: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "rotate-keys", abstract: "Give the cluster new keys, and destroy the old ones.",
        discussion: """
            The cluster serves meanwhile, and goes on if you end this command; 'conclave cluster status' shows how far it is. It waits for a node that \
            does not answer: start that node, or remove it. Snapshots that you saved before keep the old keys, and still open. The key of session \
            tokens is replaced, too; the old one verifies its sessions until they expire, at most 36 hours.

            Example:
              conclave operator rotate-keys --data-dir /var/lib/conclave
            """)
    /// The node is polled five times a second. Without a terminal, a line is printed at most every two seconds.
    private static let pollsPerLine = 10

    @OptionGroup var node: LocalNodeOptions
    @Flag(name: .customLong("no-wait"), help: "Exit as soon as the cluster has accepted the request.")
    var endsAtOnce = false
    @Flag(
        name: .customLong("end-sessions"),
        help: "End all sessions of this region, and revoke unused join and pairing tokens.")
    var endsSessions = false

    package init() {}

    package func run() async throws {
        let request: any AdminRequest = endsSessions ? RotateKeysAndEndSessionsRequest() : RotateKeysRequest()
        try node.sendIgnoringAnswer(request)
        if endsAtOnce {
            return node.printSuccess("The key rotation has begun. 'conclave cluster status' shows how far it is.")
        }
        let progress = ProgressLine("Key rotation")
        defer { progress.end() }
        var printedMessage = ""
        for poll in 1... {
            let keys = try fetchKeysReport()
            guard let message = keys.progressMessage else { break }
            guard keys.obstacle == nil else { throw CommandFailure(message) }
            progress.update(message)
            if !progress.isEnabled, node.format == .text, poll.isMultiple(of: Self.pollsPerLine),
                message != printedMessage
            {
                FileHandles.print(message + "\n")
                printedMessage = message
            }
            try await Task.sleep(for: .milliseconds(200))
        }
        progress.end()
        let sessions = endsSessions ? " All sessions under the old keys have ended." : ""
        node.printSuccess("The cluster has new keys, and every node has destroyed the old ones." + sessions)
    }

    private func fetchKeysReport() throws(CommandFailure) -> KeysReport {
        do { return try node.status().status.keys } catch {
            throw CommandFailure("the key rotation continues, but cannot be watched from here: \(error)")
        }
    }
}
