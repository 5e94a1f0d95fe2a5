internal import ArgumentParser
internal import CommandLine
internal import Operator

extension SignInCommands {
    struct Check: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "check",
            abstract:
                "Test the provider's discovery, its keys and the settings, and print the redirect URL to register.",
            discussion: """
                The node calls the provider. To test the client's secret, it redeems an invented code, which the provider may log. The exit \
                status is 1 if a check fails.

                Example:
                  conclave sign-in check
                """)

        @OptionGroup var node: LocalNodeOptions

        func run() async throws {
            let (report, json) = try node.sendKeepingJSON(CheckSignInRequest())
            if node.format == .json {
                FileHandles.print(json)
            } else {
                let table = TextTable.text(
                    ["CHECK", "RESULT", "DETAIL"],
                    report.checks.map { [$0.name, $0.result.rawValue, $0.detail.asOneLine] })
                FileHandles.print("\(table)\nRedirect URL to register at the provider: \(report.redirectUrl)\n")
            }
            if report.checks.contains(where: { $0.result == .failed }) { throw ExitCode.failure }
        }
    }
}
