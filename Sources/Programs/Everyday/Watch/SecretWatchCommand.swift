internal import AWSClient
internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
internal import Logging
internal import Processes
internal import SecretReader

/// `conclave secret watch`: prints each change of some secrets, or runs a command for it.
struct SecretWatchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "watch", abstract: "Print changes of secrets as they happen, or run a command for each.",
        discussion: """
            Reports the name, version and labels, never a value, and only for secrets that you may read. Runs until SIGTERM or Ctrl-C.

            The events are changed (value, labels, tags, policy or description), deleted, and read-again (any secret \
            may have changed). The command of --exec gets SECRET_EVENT, SECRET_NAME, SECRET_ARN and \
            SECRET_VERSION_ID, and is retried until it succeeds.

            Example:
              conclave secret watch --prefix prod/
            """)

    @Argument(help: "Name or ARN of a secret; ssm:NAME for a parameter.", completion: .secretName)
    var names: [String] = []

    @Option(
        help: "Watch all names that start with this; '' for all secrets; ssm:/PATH for parameters. Can be repeated.",
        completion: .secretName)
    var prefix: [String] = []

    @Option(
        help: ArgumentHelp(
            "Run this with /bin/sh for each change, which it gets as JSON on standard input.", valueName: "command"))
    var exec: String?

    @Option(
        help: ArgumentHelp(
            "Keep the position in this file, and continue from it at the next start.", valueName: "file"),
        completion: .file())
    var cursorFile: String?

    @Option(help: "Output: json or text.")
    var format = OutputFormat.json

    @OptionGroup(title: "The cluster, and who calls it (default: the AWS_... variables)") var identity: IdentityOptions

    func validate() throws {
        guard !names.isEmpty || !prefix.isEmpty else {
            throw ValidationError("name a secret, or give --prefix; --prefix '' watches all secrets")
        }
        guard exec?.trimmed != "" else {
            throw ValidationError("--exec is empty; give a command, or leave the option out")
        }
        guard exec == nil || format == .json else {
            throw ValidationError("the command of --exec always gets JSON; leave out --format text")
        }
        if let name = names.first(where: { $0.contains("#") }) {
            throw ValidationError(
                "'\(name.asOneLine)' names a member, but only a whole secret can be watched; leave out the part from '#' on"
            )
        }
        if let pattern = names.first(where: { $0.contains("*") }) {
            throw ValidationError(
                "'\(pattern.asOneLine)' is a pattern; give the start of the names with --prefix")
        }
        if let path = names.first(where: { $0.hasPrefix(ValueReference.parameterPrefix) && $0.hasSuffix("/") }) {
            throw ValidationError(
                "'\(path.asOneLine)' is a path; to watch the parameters below it, give it with --prefix")
        }
    }

    func run() async throws {
        let events = ProcessEvents(hangup: .stop)
        let logger = Logger(label: "conclave.watch") { _ in JSONLogHandler(logLevel: .notice) }
        let loop = WatchLoop(
            references: try names.map(Self.reference),
            prefixes: try prefix.filter { ValueReference.parameterPart(of: $0) == nil }.map {
                try NameSelection(prefix: $0).text
            },
            paths: try paths(),
            client: try APIClient(try identity.settingsSource(), followsDNS: true),
            cursorFile: try cursorFile.map { try CursorFile(path: $0) },
            handler: exec.map { .command($0) } ?? .printEvent(format),
            logger: logger)
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await loop.run() }
            group.addTask { for await event in events.events where event == .stop { break } }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    private static func reference(_ name: String) throws -> ValueReference {
        guard ValueReference.parameterPart(of: name) != nil else { return ValueReference(id: name) }
        let reference = try RawSetting(text: name, origin: "NAME").parse(ValueReference.parse)
        guard reference.source.stage == nil, reference.source.versionID == nil else {
            throw ValidationError(
                "'\(name)' names a version, but only a whole parameter can be watched; leave out the part from the last ':' on"
            )
        }
        return reference
    }

    private func paths() throws -> [String] {
        try prefix.compactMap { text in
            guard let part = ValueReference.parameterPart(of: NameSelection(text).folderText) else { return nil }
            return try RawSetting(text: text, origin: "--prefix").parse { _ throws(InvalidValue) in
                try ValueReference.parseParameterPath(part)
            }
        }
    }
}
