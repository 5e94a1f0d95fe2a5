internal import ArgumentParser
internal import CommandLine
internal import S3

/// A flag for every node setting, plus the configuration file. Shared by all commands that read the full settings.
struct ServeFlags: ParsableArguments {
    @Option(help: "YAML file with settings; CONCLAVE_CONFIG names it as well.")
    var config: String?

    @Option(help: "Directory that 'conclave operator init' or a join made.")
    var dataDir: String?

    @Option(help: "Address and port of the API; port 0 lets the system choose. (default: 127.0.0.1:8443)")
    var listen: String?

    @Option(help: "Address and port for the other nodes of the cluster. (default: 127.0.0.1:8444)")
    var peerListen: String?

    @Option(help: "Address and port that other nodes dial. (default: where this node listens for them)")
    var peerAdvertise: String?

    @Option(help: "Address and port that clients dial. (default: where this node listens for them)")
    var apiAdvertise: String?

    @Option(help: "Address and port of health and metrics, without TLS. (default: none)")
    var opsListen: String?

    @Option(
        help: """
            Peer addresses of members of the cluster to join, separated by commas; the token is in CONCLAVE_JOIN_TOKEN. \
            A member looks for its peers there if they have moved.
            """)
    var join: String?

    @Option(help: "File with the join token, in place of the variable.")
    var joinTokenFile: String?

    @Option(help: "File with the service-account token by which a pod joins, in place of a join token.")
    var joinIdentityFile: String?

    @Option(help: "File with the certificate of the cluster's authority, for a pod that joins.")
    var joinAuthorityFile: String?

    @Option(help: "Further DNS names and IP addresses for the API's certificate, separated by commas.")
    var tlsNames: [String] = []

    @Option(help: "File with the seal key. (default: DATA-DIR/seal.key)")
    var sealKeyFile: String?

    @Option(help: "PEM file with a certificate of your own, and its chain.")
    var tlsCertificateFile: String?

    @Option(help: "PEM file with that certificate's key.")
    var tlsKeyFile: String?

    @Option(help: "Threads that serve connections. (default: the number of cores)")
    var eventLoops: String?

    @Option(help: "How many clients may be connected at once. (default: 10000)")
    var connectionsMax: String?

    @Option(help: "How many more clients may be connected to wait for changes. (default: 20000)")
    var watchersMax: String?

    @Option(help: "Requests that each user or role may make in a second; 0 for no limit. (default: 10000)")
    var requestsPerSecondMax: String?

    @Option(help: "true lets rotation schedules count in seconds, like rate(30 seconds): for trials. (default: false)")
    var shortSchedules: String?

    @Option(help: "trace, debug, info, notice, warning, error or critical. (default: info)")
    var logLevel: String?

    @Option(help: "All nodes refuse writes while this node has fewer free bytes. (default: 268435456)")
    var reserveFreeBytes: String?

    @Option(help: "How long requests in flight may take after SIGTERM. (default: 30)")
    var shutdownGraceSeconds: String?

    @OptionGroup var capabilities: CapabilityFlags

    /// Combines flags, environment variables and the configuration file, in that order of precedence.
    func source() throws(CommandFailure) -> SettingsSource {
        let file = config ?? EnvironmentVariables.text(EnvironmentVariables.name(of: "config"))
        return SettingsSource(
            flags: settingValues, environmentValue: EnvironmentVariables.text,
            file: try file.map { path throws(CommandFailure) in
                try SettingsFile(path: path, names: ServeSettings.names, listNames: ServeSettings.listSettings)
            }
        )
    }
}
