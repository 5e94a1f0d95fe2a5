internal import AWSClient
internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Glibc
internal import JSON
internal import NIOCore
internal import SecretReader

struct SecretGet: AsyncParsableCommand, VersionSelectingCommand {
    static let configuration = CommandConfiguration(
        commandName: "get", abstract: "Print the value of a secret, or one member of its JSON.",
        discussion: """
            A pipe or a file gets the exact bytes. On a terminal, control characters are escaped and a line break follows.

            Example:
              conclave secret get 'prod/shop/db#password'
            """)
    static let versionAdvice = "use --version-id or --label, which 'conclave secret history' lists"

    @Argument(
        help: "Name or ARN of the secret; NAME#member for one member; ssm:NAME for a parameter.",
        completion: .secretName)
    var secret: String

    @Option(help: "Read the version with this label. (default: AWSCURRENT)")
    var label: String?

    @Option(help: "Read the version with this ID.")
    var versionId: String?

    @OptionGroup var options: ClientOptions

    func run() async throws {
        var reference = try RawSetting(text: secret, origin: "SECRET").parse(ValueReference.parse)
        if label != nil || versionId != nil {
            guard reference.source.stage == nil, reference.source.versionID == nil else {
                throw ValidationError("the reference names a version already; leave out --label and --version-id")
            }
            reference.source.stage = label
            reference.source.versionID = versionId
        }
        // A single request does not need one thread per core.
        NIOSingletons.groupLoopCountSuggestion = 1
        var secret = try SingleSecretClient(of: reference, options)
        let fetched = try await secret.read(reference)
        let value =
            try reference.member.map { FetchedSecretValue(isText: true, bytes: try fetched.member($0)) }
            ?? fetched.value
        if options.format == .json {
            return try FileHandles.printCredential(SecretBytes("", Self.json(of: value, in: fetched), "\n"))
        }
        try FileHandles.printCredential(value.bytes, exactly: true)
        if isatty(STDOUT_FILENO) == 1, value.bytes.withUnsafeBytes({ $0.last != UInt8(ascii: "\n") }) {
            FileHandles.print("\n")
        }
    }

    private static func json(of value: FetchedSecretValue, in fetched: FetchedVersion) -> SecretBytes {
        var writer = JSONWriter()
        writer.object { json in
            json.member("arn", fetched.arn)
            json.member("name", fetched.name)
            if value.isText {
                json.member("value", secretText: value.bytes)
            } else {
                json.member("value_base64", base64: value.bytes)
            }
            json.member("version_id", fetched.versionID)
        }
        let buffer = writer.finish()
        defer { JSONWriter.wipe(buffer) }
        return SecretBytes(copying: buffer.readableBytesSpan)
    }
}
