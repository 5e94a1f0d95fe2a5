internal import ArgumentParser
internal import Operator

/// `conclave check`: the same as ``CheckCommand``. Copies of the systemd unit call it, and a tarball's upgrade replaces
/// only the executable.
struct TopLevelCheckCommand: AsyncParsableCommand, NodeFilesCommand, Sendable {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "The same as 'conclave operator check'.",
        discussion: "Example:\n  conclave check --config /etc/conclave/conclave.yaml", shouldDisplay: false)

    @OptionGroup var check: CheckCommand

    var readsOperatorFiles: Bool { check.readsOperatorFiles }
    var nodeDirectory: DataDirectory? { get throws { try check.nodeDirectory } }

    func run() async throws { try await check.run() }
}
