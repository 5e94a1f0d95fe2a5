internal import ArgumentParser
internal import CommandLine
internal import S3

/// A flag for every node setting, plus the configuration file. Shared by all commands that read the full settings.
struct ServeFlags: ParsableArguments {
    @Option(help: "YAML file with settings; CONCLAVE_CONFIG names it as well.")
    var config: String?

    @Option(help: "Directory that 'conclave operator init' or a join made. Only its owner may read it. Required.")
    var dataDir: String?

    @Option(help: "Address and port of the API; port 0 lets the system choose. (default: 127.0.0.1:8443)")
    var listen: String?

    @Option(help: "Address and port for the other nodes of the cluster. (default: 127.0.0.1:8444)")
    var peerListen: String?

    @Option(
        help: """
            Address and port that other nodes dial. Required if peer-listen is 0.0.0.0 or [::]. (default: where this \
            node listens for them)
            """)
    var peerAdvertise: String?

    @Option(
        help: """
            Address and port that clients dial. (default: where this node listens for them; for 0.0.0.0, the host of \
            peer-advertise)
            """)
    var apiAdvertise: String?

    @Option(
        help: """
            IP addresses or networks of load balancers, separated by commas. Their connections must start with a PROXY \
            protocol header, which gives the client's address. (default: none)
            """)
    var proxyProtocolFrom: [String] = []

    @Option(help: "Address and port of /health and /metrics. It has no TLS, so keep it private. (default: none)")
    var opsListen: String?

    @Option(
        help: """
            Peer addresses of members of the cluster to join, separated by commas; the token is in CONCLAVE_JOIN_TOKEN. \
            A member looks for its peers there if they have moved.
            """)
    var join: String?

    @Option(help: "File with the join token, for the first start. (default: the variable CONCLAVE_JOIN_TOKEN)")
    var joinTokenFile: String?

    @Option(
        help: """
            File with the service-account token by which a pod joins, in place of a join token. Its audience must be \
            the one that 'conclave cluster pods' shows.
            """)
    var joinIdentityFile: String?

    @Option(
        help: """
            File with the certificate that 'conclave cluster authority' prints, for a pod that joins. The pod shows \
            its token only to nodes of that authority.
            """)
    var joinAuthorityFile: String?

    @Option(help: "Further DNS names and IP addresses for the API's certificate, separated by commas.")
    var tlsNames: [String] = []

    @Option(
        help: """
            File with the 32-byte seal key. (default: seal.key in the data directory, or else systemd's credential \
            seal.key)
            """)
    var sealKeyFile: String?

    @Option(
        help: """
            PEM file with a certificate of your own, followed by its chain. Needs tls-key-file. One of a private CA stops \
            older application tokens. (default: the \
            cluster's authority issues and renews one)
            """)
    var tlsCertificateFile: String?

    @Option(help: "PEM file with the key of tls-certificate-file, without a passphrase.")
    var tlsKeyFile: String?

    @Option(help: "Threads that serve connections, 1 to 256. (default: three quarters of the cores)")
    var eventLoops: String?

    @Option(
        help: """
            How many clients may be connected at once; further connections are closed. The limit on open files \
            (LimitNOFILE) must be about 1,100 higher, or the node lowers this setting and logs it. (default: 10000)
            """)
    var connectionsMax: String?

    @Option(
        help: """
            How many more clients may be connected to wait for changes; beyond it, the largest caller's watchers \
            poll. If the process may not open that many more files, watchers take up to half of connections-max, and \
            the node logs a lower limit. (default: 20000)
            """)
    var watchersMax: String?

    @Option(
        help: """
            Requests that each user or role may make at this node in a second; 0 for no limit. Further ones get \
            ThrottlingException, which SDKs retry. An account's root has no limit. (default: 10000)
            """)
    var requestsPerSecondMax: String?

    @Option(
        help: """
            For trials: true lets rotation schedules count in seconds, like rate(30 seconds), and KMS keys be \
            deleted at once. Findings show sooner, and the state is verified every five seconds. (default: false)
            """)
    var shortSchedules: String?

    @Option(
        help: """
            For trials: how often running programs renew their holds on logins, 1 to 20. Their other times shrink \
            with it. Use the same on all nodes. (default: 20)
            """)
    var holdRenewSeconds: String?

    @Option(help: "trace, debug, info, notice, warning, error or critical. (default: info)")
    var logLevel: String?

    @Option(
        help: """
            All nodes refuse writes, except those that revoke access, while this node has fewer free bytes; 0 never \
            refuses. (default: 268435456, which is 256 MiB)
            """)
    var reserveFreeBytes: String?

    @Option(help: "How long requests in flight may take after SIGTERM, 0 to 3600. (default: 30)")
    var shutdownGraceSeconds: String?

    @OptionGroup var capabilities: CapabilityFlags

    /// Combines flags, environment variables and the configuration file, in that order of precedence.
    func source() throws(CommandFailure) -> SettingsSource {
        SettingsSource(
            flags: settingValues, environmentValue: EnvironmentVariables.text,
            file: try configurationPath.map { path throws(CommandFailure) in
                try SettingsFile(path: path, names: ServeSettings.names, listNames: ServeSettings.listSettings)
            }
        )
    }

    var configurationPath: String? { config ?? EnvironmentVariables.text(EnvironmentVariables.name(of: "config")) }
}
