internal import ArgumentParser
internal import Operator

/// `conclave check`: ``CheckCommand`` for a service manager, which starts the node only if this succeeds. Copies of the
/// systemd unit call it, and a tarball's upgrade replaces only the executable.
struct TopLevelCheckCommand: AsyncParsableCommand, NodeFilesCommand, Sendable {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Like 'conclave operator check', but fail only for what stops the start.",
        discussion: "Example:\n  conclave check --config /etc/conclave/conclave.yaml", shouldDisplay: false)

    @OptionGroup var check: CheckCommand

    var readsOperatorFiles: Bool { check.readsOperatorFiles }
    var nodeDirectory: DataDirectory? { get throws { try check.nodeDirectory } }

    func run() async throws { try await check.run(failsIfNodeStarts: false) }
}
