internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import HTTPClient
internal import JSON
internal import Operator
internal import RotationClient

/// `conclave rotation`: shows and controls details of rotations that AWS's API does not expose.
package enum RotationCommands {
    package static let subcommands: [any ParsableCommand.Type] = [
        List.self, Show.self, Retry.self, Abandon.self, Check.self,
    ]

    struct Target: ParsableArguments {
        @Argument(help: "Name or ARN of the secret.")
        var secret: String
        @OptionGroup var options: ClientOptions

        func validate() throws { try NameSelection(secret).requireSecrets() }

        /// Calls `operation`, if given, and then prints the rotation's status.
        func printStatus(after operation: String? = nil) async throws {
            let client = try options.client()
            if let operation { _ = try await client.callConclave(operation, ["SecretId": secret]) }
            let view = try await fetchStatus(client)
            try CommandReport(view, text: view.text).print(as: options.format)
        }

        func fetchStatus(_ client: APIClient) async throws -> RotationView {
            let answer = try await client.call("DescribeRotation", of: "Conclave", isIdempotent: true) { json in
                json.member("SecretId", secret)
                json.member("ListDependants", true)
            }
            return RotationView(try answer.successBody())
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the secrets that are rotated, with the state of each rotation.",
            discussion: "Example:\n  conclave rotation list")
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let client = try options.client()
            let views = try await client.rotations()
            guard options.format == .text else { return FileHandles.print(JSONText.line(["rotations": views])) }
            FileHandles.print(coloured: RotationView.table(views))
        }
    }

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show", abstract: "Show the steps of a secret's rotations, the last error and the next retry.",
            discussion: "Example:\n  conclave rotation show prod/shop/db")
        @OptionGroup var target: Target

        func run() async throws { try await target.printStatus() }
    }

    struct Retry: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "retry", abstract: "Retry a failed rotation now.",
            discussion: "Example:\n  conclave rotation retry prod/shop/db --wait")
        @Flag(help: "Wait for the result, and exit with status 1 unless the rotation succeeds.")
        var wait = false
        @OptionGroup var target: Target

        func run() async throws {
            guard wait else {
                try await target.printStatus(after: "RetryRotation")
                guard target.options.format == .text else { return }
                return FileHandles.print("\nThe retry has only begun. With --wait, this command reports its result.\n")
            }
            let client = try target.options.client()
            let waiter = try await RotationWaiter(secret: target.secret, client: client)
            let version = try await client.callConclave("RetryRotation", ["SecretId": target.secret])["VersionId"]?.text
            try await waiter.wait(for: version ?? "", timeoutSeconds: RotationWaiter.defaultTimeoutSeconds)
            try await target.printStatus()
        }
    }

    struct Abandon: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "abandon", abstract: "Abandon a rotation, and remove AWSPENDING from its version.",
            discussion: """
                If setSecret has run, the database may have the new password. That password stays readable by the version's id. \
                If no rotation is under way, the command gives up the rotations that \
                'secret rotate --end-previous' or an offboarding has left to the cluster.

                Example:
                  conclave rotation abandon prod/shop/db
                """)
        @OptionGroup var target: Target

        func run() async throws { try await target.printStatus(after: "AbandonRotation") }
    }

    struct Check: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "check",
            abstract: "Check permissions, runner, network and login, without changing a password.",
            discussion: """
                The function runs testSecret on a copy of the current value, or between two tries of a rotation that is failing. The command ends \
                with status 0 if all is well.

                Example:
                  conclave rotation check prod/shop/db
                """)

        @Option(help: "Name or ARN of the function. (default: the one that rotates the secret)")
        var function: String?
        @OptionGroup var target: Target

        func run() async throws {
            let client = try target.options.client()
            let test = try await RotationTest(of: target.secret, function: function, client: client)
            guard let status = try await test.wait() else {
                throw ClientFailure(
                    "no runner has fetched the test: start 'conclave function runner' with a key of this account")
            }
            let view = RotationView(status)
            guard let lastEvent = view.events.last(where: { $0.versionId == test.version && $0.isTestEvent }) else {
                throw ClientFailure("the test is gone; check again")
            }
            try CommandReport(lastEvent, text: lastEvent.summary + "\n").print(as: target.options.format)
            if view.versionId == test.version, view.state != .paused, target.options.format == .text {
                FileHandles.print("The rotation is unfinished; 'conclave rotation retry' retries it now.\n")
            }
            if let warning = RotationWaiter.lockoutWarning(for: view.name, in: status) {
                FileHandles.printToStandardError(warning)
            }
            if lastEvent.kind != .testSucceeded { throw ExitCode.failure }
        }
    }
}
