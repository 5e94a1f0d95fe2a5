internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import Glibc
internal import HTTPClient

/// The address of the credentials endpoint and the location of its authorization token.
struct CredentialsListener: Equatable, Sendable {
    private static let portDefault = 8445

    /// An IP address, or `localhost`.
    var host: String
    var port: Int
    /// An absolute path, since the application may have a different working directory.
    var tokenFile: String
    /// Nil means the user who runs the agent.
    var tokenOwner: FileOwner?

    var token: OutputFile { OutputFile(path: tokenFile, mode: 0o400, owner: tokenOwner) }

    /// Returns nil if `listen` is `none`.
    init?(_ source: ClientSettingsSource) throws(CommandFailure) {
        if source.rawSetting("listen")?.text == "none" { return nil }
        (host, port) = try source.read("listen", Self.address) ?? ("127.0.0.1", Self.portDefault)
        guard let file = try source.read("token-file", SettingParser.outputFile) ?? Self.tokenFileDefault(source) else {
            throw source.missingSettingError(
                "place for the authorization token",
                advice:
                    "give --token-file, or CONCLAVE_AGENT_TOKEN_FILE, or token-file in the configuration file; for files alone, --listen none"
            )
        }
        tokenFile = file.hasPrefix("/") ? file : Self.workingDirectory + "/" + file
        tokenOwner = try source.read("token-owner", FileOwner.parse)
    }

    private static func address(_ text: String) throws(InvalidValue) -> (host: String, port: Int) {
        let address = try SettingParser.listenAddress(text)
        guard LoopbackHost.isLoopback(address.host) else {
            throw InvalidValue(
                "can be reached from other machines, and credentials are for this one alone; give 127.0.0.1:\(address.port)"
            )
        }
        return address
    }

    /// The default token file is in a systemd service's `RuntimeDirectory=`, or in a logged-in user's runtime
    /// directory. Both are in memory.
    private static func tokenFileDefault(_ source: ClientSettingsSource) -> String? {
        let directory =
            source.variable("RUNTIME_DIRECTORY")?.split(separator: ":").first.map(String.init)
            ?? source.variable("XDG_RUNTIME_DIR")
        return directory.map { $0 + "/conclave-agent.token" }
    }

    private static var workingDirectory: String {
        guard let path = getcwd(nil, 0) else { return "." }
        defer { free(path) }
        return String(cString: path)
    }
}
