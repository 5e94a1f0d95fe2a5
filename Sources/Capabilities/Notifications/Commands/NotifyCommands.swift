internal import ArgumentParser
internal import CommandLine
internal import Operator
internal import Providers

extension ReceiverSettings.Kind: ExpressibleByArgument {}

/// `conclave notify`: the receivers of notifications.
struct NotifyCommands: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "notify", abstract: "Send findings and access requests to Slack, Teams or a webhook.",
        discussion: """
            A receiver is told when a warning or a critical finding of this region begins, and when it ends. It also \
            gets each access request, and its approval or denial.

            Example:
              conclave notify add ops --kind slack --url-file slack-url.txt
            """,
        subcommands: [List.self, Add.self, Test.self, Remove.self], defaultSubcommand: List.self)

    private static let nameHelp: ArgumentHelp = "The receiver's name."

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "Show the receivers, with only the host of each URL.",
            discussion: "Example:\n  conclave notify list")
        @OptionGroup var node: LocalNodeOptions

        func run() async throws {
            let (list, json) = try node.sendKeepingJSON(ListReceiversRequest())
            let rows = list.receivers.map {
                [$0.name, $0.kind.rawValue, $0.host, $0.waitingSince.map { "since \($0)" } ?? "nothing"]
            }
            let text =
                rows.isEmpty
                ? "There is no receiver. Add one with 'conclave notify add'.\n"
                : TextTable.text(["NAME", "KIND", "HOST", "WAITING"], rows)
            try CommandReport(
                nodeJSON: json, verbatim: ColouredText(text), warnings: NotifyCommands.warnings(isPaused: list.paused)
            )
            .print(as: node.format)
        }
    }

    struct Add: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add", abstract: "Add a receiver.",
            discussion: """
                The URL is stored like a secret, and never shown again. For a webhook, the command prints the key that \
                signs its messages, also only once.

                Example:
                  conclave notify add ops --kind slack --url-file slack-url.txt
                """)
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: nameHelp)
        var name: String
        @Option(help: "The format of the messages. Mattermost takes that of Slack.")
        var kind: Receiver.Kind
        @Option(help: ArgumentHelp("File with the receiver's URL, or '-' for standard input.", valueName: "file"))
        var urlFile: String
        @Option(
            help: ArgumentHelp(
                "PEM file with the receiver's CA. The cluster stores it. (default: the system's)", valueName: "file"))
        var caFile: String?

        func run() async throws {
            guard !urlFile.contains("://") else {
                throw CommandFailure("--url-file takes a file that holds the URL, or '-', because the URL is a secret")
            }
            let url = try TextFile.read(urlFile == "-" ? "/dev/stdin" : urlFile).split(whereSeparator: \.isWhitespace)
            let caCertificates = try caFile.map { try CAFile.certificates(in: $0, of: "receiver") }
            let request = AddReceiverRequest(
                name: name, kind: kind, url: url.joined(separator: " "), caCertificates: caCertificates)
            try request.validate()
            if kind == .webhook { try FileHandles.makeOutputPrivate() }
            let (response, json) = try node.sendKeepingJSON(request)
            var text = "Added \(name), at \(response.host). Try it with 'conclave notify test \(name)'.\n"
            if let key = response.signingKey {
                text += "Verify its messages with this key, which is shown only once: \(key)\n"
            }
            try CommandReport(
                nodeJSON: json, verbatim: ColouredText(text),
                warnings: NotifyCommands.warnings(isPaused: response.paused)
            )
            .holdingCredential(if: response.signingKey != nil).print(as: node.format)
        }
    }

    struct Test: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "test", abstract: "Send a test message from this node.",
            discussion: "Example:\n  conclave notify test ops")
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: nameHelp)
        var name: String

        func run() async throws {
            try Receiver.validate(name: name)
            try node.send(TestReceiverRequest(name: name))
            node.printSuccess("The receiver has accepted a test message.")
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove", abstract: "Remove a receiver, with its URL and any message that waits for it.",
            discussion: "Example:\n  conclave notify remove ops")
        @OptionGroup var node: LocalNodeOptions
        @Argument(help: nameHelp)
        var name: String

        func run() async throws {
            try Receiver.validate(name: name)
            try node.send(RemoveReceiverRequest(name: name))
            node.printSuccess("Removed \(name).")
        }
    }

    private static func warnings(isPaused: Bool) -> [String] { isPaused ? [Receiver.pausedMessage + "."] : [] }
}
