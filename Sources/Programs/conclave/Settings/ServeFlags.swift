internal import AWSClient
internal import ArgumentParser
internal import CommandLine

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

    @Option(
        name: [.long, .customLong("tls-name")],
        help: "Further DNS names and IP addresses for the API's certificate, separated by commas.")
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

    @Option(
        help:
            "Directory that all nodes share, for the snapshots of 'conclave operator snapshot schedule'. (default: none)"
    )
    var snapshotDirectory: String?

    @Option(help: "s3://BUCKET/PREFIX for those snapshots, in place of a directory. (default: none)")
    var snapshotUrl: String?

    @Option(
        help: "Whether this node records calls, whatever 'conclave audit on' or 'off' said. (default: as the cluster)")
    var audit: String?

    @Option(
        help: "While the audit trail cannot be written: refuse calls, or continue and count them. (default: refuse)")
    var auditOnFailure: String?

    @Option(help: "Days after which files of the audit trail are deleted. (default: 400)")
    var auditKeepDays: String?

    @Option(help: "Size limit of the audit trail, in bytes. The oldest files are deleted first. (default: 1073741824)")
    var auditKeepBytes: String?

    @Option(
        help:
            "The same for this node's copies of the other nodes' trails, together. (default: audit-keep-bytes for each of them)"
    )
    var auditCopyKeepBytes: String?

    @Option(help: "Address and port of a syslog server that gets the audit trail over TLS. (default: none)")
    var auditSyslog: String?

    @Option(help: "https URL to which the audit trail is posted. (default: none)")
    var auditSink: String?

    @Option(help: "File with the Authorization header for that URL, like 'Bearer TOKEN'.")
    var auditSinkAuthorizationFile: String?

    @Option(help: "PEM file with the authorities of syslog server and sink. (default: the system's)")
    var auditCaFile: String?

    @Option(help: "PEM file with the client certificate that syslog server and sink are shown. (default: none)")
    var auditCertificateFile: String?

    @Option(help: "PEM file with the key of that certificate.")
    var auditKeyFile: String?

    @Option(help: "s3://BUCKET/PREFIX where the audit trail is archived. (default: none)")
    var auditArchiveUrl: String?

    @OptionGroup(title: S3Options.title) var s3: S3Options

    /// Every setting, in the order in which `conclave check` shows them.
    static var settings: [(name: String, flag: KeyPath<ServeFlags, String?>)] {
        [
            ("data-dir", \.dataDir), ("listen", \.listen), ("peer-listen", \.peerListen),
            ("peer-advertise", \.peerAdvertise),
            ("api-advertise", \.apiAdvertise), ("ops-listen", \.opsListen), ("join", \.join),
            ("join-token-file", \.joinTokenFile),
            ("join-identity-file", \.joinIdentityFile), ("join-authority-file", \.joinAuthorityFile),
            ("tls-names", \.tlsNameList),
            ("seal-key-file", \.sealKeyFile), ("tls-certificate-file", \.tlsCertificateFile),
            ("tls-key-file", \.tlsKeyFile),
            ("event-loops", \.eventLoops), ("connections-max", \.connectionsMax),
            ("requests-per-second-max", \.requestsPerSecondMax),
            ("log-level", \.logLevel), ("reserve-free-bytes", \.reserveFreeBytes),
            ("shutdown-grace-seconds", \.shutdownGraceSeconds),
            ("snapshot-directory", \.snapshotDirectory), ("short-schedules", \.shortSchedules),
            ("watchers-max", \.watchersMax), ("audit", \.audit),
            ("audit-on-failure", \.auditOnFailure), ("audit-keep-days", \.auditKeepDays),
            ("audit-keep-bytes", \.auditKeepBytes),
            ("audit-copy-keep-bytes", \.auditCopyKeepBytes),
            ("audit-syslog", \.auditSyslog), ("audit-sink", \.auditSink),
            ("audit-sink-authorization-file", \.auditSinkAuthorizationFile),
            ("audit-ca-file", \.auditCaFile), ("audit-certificate-file", \.auditCertificateFile),
            ("audit-key-file", \.auditKeyFile),
            ("audit-archive-url", \.auditArchiveUrl), ("snapshot-url", \.snapshotUrl),
        ] + S3Options.settings.map { ($0.name, (\ServeFlags.s3).appending(path: $0.flag)) }
    }

    private var tlsNameList: String? { tlsNames.isEmpty ? nil : tlsNames.joined(separator: ",") }

    /// Combines flags, environment variables and the configuration file, in that order of precedence.
    func source() throws(CommandFailure) -> SettingsSource {
        var flags: [String: String] = [:]
        for (name, flag) in Self.settings { flags[name] = self[keyPath: flag] }
        let file = config ?? EnvironmentVariables.text(EnvironmentVariables.name(of: "config"))
        return SettingsSource(
            flags: flags, environmentValue: EnvironmentVariables.text,
            file: try file.map { path throws(CommandFailure) in
                try SettingsFile(path: path, names: ServeSettings.names, listNames: ServeSettings.listSettings)
            }
        )
    }
}
