internal import ArgumentParser
internal import CommandLine
internal import Glibc
internal import Keyring
internal import Operator

struct OperatorClose: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "close",
        abstract: "Close every node at once: the nodes drop their keys from memory, and stop serving.",
        discussion: """
            A node stays closed through restarts, whatever seals it has, until 'conclave operator open' is run on its machine. The exit status is 1 \
            if a node has not confirmed that it is closed.

            Example:
              conclave operator close --data-dir /var/lib/conclave
            """)
    @OptionGroup var node: LocalNodeOptions

    func run() throws {
        let report = try node.send(CloseClusterRequest())
        FileHandles.print(node.format == .json ? JSONText.line(report) : Self.text(report))
        try node.wait(until: .closed)
        if !report.notClosed.isEmpty { throw ExitCode.failure }
    }

    private static func text(_ report: ClosingReport) -> String {
        let explanation =
            report.recorded ? "It closes when it next hears from a leader" : "No majority has recorded the closing"
        let unconfirmedLines = report.notClosed.map {
            "Node \($0) has not confirmed. \(explanation); if it runs, run this command on its machine.\n"
        }
        return (report.closed.map { "Node \($0) is closed.\n" } + unconfirmedLines).joined()
    }
}

struct OperatorOpen: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "open", abstract: "Open the node on this machine, which is sealed or closed.",
        discussion: """
            Without shares the node tries its unattended seals. The node keeps entered shares until it has enough, so each holder may run \
            this command separately. The exit status is 2 while the node needs more shares.

            Example:
              conclave operator open --shares --data-dir /var/lib/conclave
            """)
    @OptionGroup var shares: ShareOptions
    @OptionGroup var node: LocalNodeOptions

    func run() throws {
        var state = try node.send(GetSealStateRequest())
        if shares.hasShareSource, let recipient = state.recipient {
            try shares.readShares { share in
                state = try node.send(OpenNodeRequest(share: recipient.encrypt(share, context: SealState.shareContext)))
                return state.status == .opening || state.status == .open
            }
        } else {
            state = try node.send(OpenNodeRequest(share: nil))
        }
        if state.status == .opening {
            try node.wait(until: .open)
            state.status = .open
        }
        state.recipient = nil
        let progress = state.shares.map { "; \($0.summary)" } ?? ""
        try CommandReport(state, verbatim: "The node is \(state.status.rawValue)\(progress).\n").print(as: node.format)
        if state.status != .open { throw ExitCode(2) }
    }
}

extension LocalNodeOptions {
    /// Polls until the node has that status. Errors are ignored, since nothing listens on the admin socket while the
    /// node changes state.
    fileprivate func wait(until status: SealState.Status) throws(CommandFailure) {
        let deadline = ContinuousClock.now + .seconds(60)
        while (try? send(GetSealStateRequest()))?.status != status {
            guard .now < deadline else {
                throw CommandFailure("the node is not \(status.rawValue) after a minute; look at its log")
            }
            usleep(50_000)
        }
    }
}
