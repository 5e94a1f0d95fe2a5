internal import CommandLine
internal import Encodings
internal import Glibc
internal import Logging
internal import Node
internal import Operator

/// The settings of `conclave serve`.
///
/// Each setting has one name, which works as a flag (`--data-dir`), an environment variable (`CONCLAVE_DATA_DIR`) and a
/// key in the YAML file given by `--config` (`data-dir`). The flag overrides the variable, which overrides the file. An
/// unknown key in the file prevents startup; an unknown variable causes a warning.
struct ServeSettings: Sendable {
    /// `data-dir`: directory made by `conclave operator init`. No default.
    var dataDirectory: String
    /// `listen`: address and port of the AWS API, over TLS. Port 0 lets the system choose.
    var host = "127.0.0.1"
    var port = 8443
    /// `peer-listen`: address and port for the other nodes of the cluster, over mutual TLS. Port 0 lets the system
    /// choose.
    var peerHost = "127.0.0.1"
    var peerPort = 8444
    /// `peer-advertise`: the `host:port` that other nodes connect to. Default: the `peer-listen` address.
    var peerAdvertise: NodeAddress?
    /// `api-advertise`: the address that other nodes report to clients for this node. Default: the `listen` address; if
    /// that is a wildcard, the host that other nodes connect to.
    var apiAdvertise: NodeAddress?
    /// `proxy-protocol-from`: the load balancers, whose connections to the API start with a PROXY header. Default: none.
    var trustedProxies: [IPNetwork] = []
    /// `ops-listen`: address and port for health and metrics, without TLS or authentication. Default: none.
    var opsAddress: (host: String, port: Int)?
    /// `join`: comma-separated peer addresses of the cluster to join. After joining, they are used only to find peers
    /// that have moved.
    var joinAddresses: [NodeAddress] = []
    /// `join-token-file`: the token, if it is not in the environment variable CONCLAVE_JOIN_TOKEN.
    var joinTokenFile: String?
    /// `join-identity-file`: a pod's service-account token, used to join if there is no join token.
    var joinIdentityFile: String?
    /// `join-authority-file`: the cluster's CA certificate, for a pod that joins.
    var joinCAFile: String?
    /// `tls-names`: comma-separated DNS names and IP addresses for the API certificate, in addition to those stored in
    /// the data directory.
    var tlsNames: [String] = []
    /// `seal-key-file`: the 32-byte key that opens the root key. Default: `seal.key` in the data directory, or else
    /// systemd's credential of that name.
    var sealKeyFile: String
    /// `tls-certificate-file`, `tls-key-file`: PEM files of a certificate of your own; without them the node's own CA
    /// issues one.
    var certificateFiles: (certificate: String, key: String)?
    /// `event-loops`: threads that serve connections, 1 to 256. Default: three quarters of the cores.
    var eventLoopCount: Int
    /// `connections-max`: maximum open client connections; further ones are closed immediately. Default 10,000.
    var connectionsMax = 10_000
    /// `watchers-max`: maximum connections that wait for changes, in addition to `connections-max`. Default 20,000.
    var watchersMax = 20_000
    /// `requests-per-second-max`: requests that each user or role may make at this node in a second; 0 for no limit.
    /// Default 10,000.
    var requestsPerSecondMax = 10_000
    /// `short-schedules`: whether rotation schedules may be given in seconds. Default false.
    var allowsShortSchedules = false
    /// Set by `conclave dev`, which often runs in a virtual machine that is paused while its laptop sleeps.
    var acceptsClockJumps = false
    /// `log-level`: trace, debug, info, notice, warning, error or critical. Default info.
    var logLevel = Logger.Level.info
    /// `reserve-free-bytes`: writes are refused while the file system has less free space. Default 256 MiB.
    var reserveFreeByteCount = NodeData.reserveFreeByteCountDefault
    /// `shutdown-grace-seconds`: how long requests in flight may take after SIGTERM, 0 to 3,600. Default 30.
    var shutdownGraceSeconds = 30
    /// Verifies the operator's files. Set only in a node that runs.
    var startupFiles: [StartupFile] = []
    /// The capabilities, each with its own settings.
    let capabilities: [ConfiguredCapability]
    /// The settings that the kernel and the capabilities both use.
    let shared: SharedSettings

    /// Every setting, in the order in which `conclave operator check` shows them.
    static let names = ServeFlags.settingNames.filter { $0 != "config" }
    /// Settings that take several values: comma-separated, or as a list in the YAML file.
    static let listSettings = ["join", "proxy-protocol-from", "tls-names"]

    /// - Throws: ``CommandFailure`` for a missing or unusable setting.
    init(_ source: SettingsSource) throws(CommandFailure) {
        guard let dataDirectory = try source.read("data-dir", SettingParser.path) else {
            throw CommandFailure(
                "no data directory: give --data-dir, or CONCLAVE_DATA_DIR, or data-dir in the configuration file")
        }
        self.dataDirectory = dataDirectory
        sealKeyFile =
            try source.read("seal-key-file", SettingParser.path)
            ?? DataDirectory(path: dataDirectory).defaultSealKeyFile
        if let listener = try source.read("listen", SettingParser.listenAddress) { (host, port) = listener }
        if let listener = try source.read("peer-listen", SettingParser.listenAddress) {
            (peerHost, peerPort) = listener
        }
        peerAdvertise = try source.read("peer-advertise", SettingParser.address)
        apiAdvertise = try source.read("api-advertise", SettingParser.address)
        trustedProxies = try source.readList("proxy-protocol-from", SettingParser.proxyNetwork)
        opsAddress = try source.read("ops-listen", SettingParser.listenAddress)
        if peerAdvertise == nil, SettingParser.isWildcardAddress(peerHost),
            let setting = source.rawSetting("peer-listen")
        {
            throw CommandFailure(
                "'\(setting.text)' (\(setting.origin)) stands for every address of this machine, which no other node can dial; "
                    + "say with peer-advertise (HOST:PORT) where the others reach this one")
        }
        joinAddresses = try source.readList("join", SettingParser.address)
        joinTokenFile = try source.read("join-token-file", SettingParser.path)
        joinIdentityFile = try source.read("join-identity-file", SettingParser.path)
        joinCAFile = try source.read("join-authority-file", SettingParser.path)
        tlsNames = try source.readList("tls-names", SettingParser.certificateName)
        switch (
            try source.read("tls-certificate-file", SettingParser.path),
            try source.read("tls-key-file", SettingParser.path)
        ) {
        case (let certificate?, let key?): certificateFiles = (certificate, key)
        case (nil, nil): certificateFiles = nil
        default:
            throw CommandFailure("tls-certificate-file and tls-key-file belong together: give both or neither")
        }
        // Consensus, apply and the audit trail need the other cores, and fewer loops make larger batches.
        eventLoopCount =
            try source.read("event-loops", SettingParser.number(in: 1...256))
            ?? max(1, sysconf(CInt(_SC_NPROCESSORS_ONLN)) * 3 / 4)
        if let number = try source.read("connections-max", SettingParser.number(in: 1...1_000_000)) {
            connectionsMax = number
        }
        if let number = try source.read("watchers-max", SettingParser.number(in: 1...1_000_000)) {
            watchersMax = number
        }
        if let number = try source.read("requests-per-second-max", SettingParser.number(in: 0...1_000_000_000)) {
            requestsPerSecondMax = number
        }
        allowsShortSchedules = try source.read("short-schedules", SettingParser.flag) ?? false
        if let number = try source.read("reserve-free-bytes", SettingParser.number(in: 0...(1 << 50))) {
            reserveFreeByteCount = number
        }
        if let number = try source.read("shutdown-grace-seconds", SettingParser.seconds(in: 0...3_600)) {
            shutdownGraceSeconds = number
        }
        if let level = try source.read("log-level", SettingParser.logLevel) { logLevel = level }
        var shared = SharedSettings(
            dataDirectory: dataDirectory, sealKeyFile: sealKeyFile, reserveFreeByteCount: reserveFreeByteCount)
        capabilities = try Conclave.capabilities.map { capability throws(CommandFailure) in
            try ConfiguredCapability(capability, from: source, &shared)
        }
        self.shared = shared
    }

    /// Returns the API address to advertise, given the port that the API actually listens on.
    func apiAddress(port: Int) -> NodeAddress? {
        if let apiAdvertise { return apiAdvertise }
        return NodeAddress(
            host: SettingParser.isWildcardAddress(host) ? peerAdvertise?.host ?? peerHost : host, port: UInt16(port))
    }

    var advertisedHost: String? { apiAddress(port: max(port, 1))?.host }

    /// The names by which clients may reach this node, in addition to those stored in the data directory. Each appears
    /// in the certificate that the cluster issues.
    var apiHosts: [String] { tlsNames + [host] + (advertisedHost.map { [$0] } ?? []) }
}
