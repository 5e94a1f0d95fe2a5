package import ArgumentParser
internal import CommandLine
internal import Operator

/// Resumes rotations for all accounts at once, which is why it is an operator command and not an API call.
package struct RotationResume: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "resume",
        abstract: "Rotate secrets again after a promotion, and repeat login checks.",
        discussion: """
            After a restore, run 'conclave operator resume' instead. This command also makes a restored copy the successor, but without a plan, and \
            leaves its regions and backups paused. Both list the secrets, parameters and KMS keys that are overdue for deletion, which get seven more days.

            After 'conclave region promote', this activates the copies of the lost region's functions and starts its rotations here.

            Runners then check the login of each rotated database secret, and its rotation waits until the login works. The checks continue \
            if you interrupt the command. Run it again to repeat those that have not succeeded.

            The exit status is 1 if a rotation stays dormant. Unless you pass --no-wait, it is also 1 if a rotation waits \
            for its login or for a standby region that is not paused.

            Example:
              conclave rotation resume --data-dir /var/lib/conclave
            """)

    @OptionGroup var options: RotationResumeOptions
    @OptionGroup var node: LocalNodeOptions

    package init() {}

    package func run() async throws {
        let report = try await options.resume(on: node)
        let remainder = report.remainder(noWait: options.noWait)
        try CommandReport(
            report, verbatim: ColouredText(report.loginText), warnings: remainder.warnings, failure: remainder.failure
        ).print(as: node.format)
    }
}
