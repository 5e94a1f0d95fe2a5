internal import Audit
internal import AuditTrail
internal import Backups
internal import CommandLine
internal import Encodings
internal import Glibc
internal import Logging
internal import Operator

/// Everything that `conclave serve` can be told.
///
/// Each setting has one name. It is a flag (`--data-dir`), an environment variable (`CONCLAVE_DATA_DIR`) and a key of the
/// YAML file given by `--config` (`data-dir`); the flag wins over the variable, the variable over the file. A key of the file
/// that is not in this list stops the start; an unknown variable is warned about.
struct ServeSettings: Sendable {
    /// `data-dir`: directory made by `conclave operator init`. No default.
    var dataDirectory: String
    /// `listen`: address and port of the AWS API, over TLS. Port 0 lets the system choose.
    var host = "127.0.0.1"
    var port = 8443
    /// `peer-listen`: address and port for the other nodes of the cluster, over mutual TLS. Port 0 lets the system choose.
    var peerHost = "127.0.0.1"
    var peerPort = 8444
    /// `peer-advertise`: what other nodes dial, `host:port`. Default: where this node listens for them.
    var peerAdvertise: NodeAddress?
    /// `api-advertise`: what clients dial, as other nodes tell it. Default: where this node listens for them; where that is every address of
    /// the machine, the host that other nodes dial.
    var apiAdvertise: NodeAddress?
    /// `ops-listen`: address and port of health and metrics, without TLS or signature. Default: none.
    var opsAddress: (host: String, port: Int)?
    /// `snapshot-directory`, or `snapshot-url` with `s3-...`: where the scheduled snapshots go. Default: nowhere; then this node saves none.
    let backups: BackupSettings
    /// `join`: peer addresses of members of the cluster that this node is to join, separated by commas. Without meaning once it has.
    var joinAddresses: [NodeAddress] = []
    /// `join-token-file`: the token, if it is not in the environment variable CONCLAVE_JOIN_TOKEN.
    var joinTokenFile: String?
    /// `join-identity-file`: a pod's service-account token, by which it joins where it has no join token.
    var joinIdentityFile: String?
    /// `join-authority-file`: the certificate of the cluster's authority, for a pod that joins.
    var joinAuthorityFile: String?
    /// `tls-names`: DNS names and IP addresses for the API's certificate, separated by commas, besides those of the directory.
    var tlsNames: [String] = []
    /// `seal-key-file`: the 32-byte key that opens the root key. Default: `seal.key` in the data directory, or else systemd's
    /// credential of that name.
    var sealKeyFile: String
    /// `tls-certificate-file`, `tls-key-file`: PEM files of a certificate of your own; without them the node's own CA issues one.
    var certificateFiles: (certificate: String, key: String)?
    /// `event-loops`: threads that serve connections, 1 to 256. Default: the number of cores.
    var eventLoopCount: Int
    /// `connections-max`: open client connections; one more is closed at once. Default 10,000.
    var connectionsMax = 10_000
    /// `watchers-max`: connections that wait for changes, beside those. Default 20,000.
    var watchersMax = 20_000
    /// `requests-per-second-max`: requests that each user or role may make at this node in a second; 0 for no limit. Default 10,000.
    var requestsPerSecondMax = 10_000
    /// `short-schedules`: whether rotation schedules may count in seconds. Default false.
    var takesShortSchedules = false
    /// `log-level`: trace, debug, info, notice, warning, error or critical. Default info.
    var logLevel = Logger.Level.info
    /// `reserve-free-bytes`: writes are refused while the file system has less free space. Default 256 MiB.
    var reserveFreeByteCount = NodeData.reserveFreeByteCountDefault
    /// `shutdown-grace-seconds`: how long requests in flight may take after SIGTERM, 0 to 3,600. Default 30.
    var shutdownGraceSeconds = 30
    /// `audit` and `audit-...`. Nil with `audit: false`. Default: the node follows the cluster's switch.
    var audit: AuditSettings?
    /// `audit-keep-...` and `audit-copy-keep-bytes`.
    var auditRetention = Retention()

    static let names = ServeFlags.settings.map(\.name)
    /// Those that take several values: separated by commas, in the file also as a list.
    static let lists = ["join", "tls-names"]

    /// - Throws: ``CommandFailure`` for a missing or unusable setting.
    init(_ source: SettingsSource) throws(CommandFailure) {
        guard let dataDirectory = try source.read("data-dir", Reader.path) else {
            throw CommandFailure(description: "no data directory: give --data-dir, or CONCLAVE_DATA_DIR, or data-dir in the configuration file")
        }
        self.dataDirectory = dataDirectory
        sealKeyFile = try source.read("seal-key-file", Reader.path) ?? DataDirectory(path: dataDirectory).usualSealKeyFile
        if let listener = try source.read("listen", Reader.listener) { (host, port) = listener }
        if let listener = try source.read("peer-listen", Reader.listener) { (peerHost, peerPort) = listener }
        peerAdvertise = try source.read("peer-advertise", Reader.address)
        apiAdvertise = try source.read("api-advertise", Reader.address)
        opsAddress = try source.read("ops-listen", Reader.listener)
        if peerAdvertise == nil, Reader.isEveryAddress(peerHost), let given = source.given("peer-listen") {
            throw CommandFailure(
                description: "'\(given.text)' (\(given.origin)) stands for every address of this machine, which no other node can dial; "
                    + "say with peer-advertise (HOST:PORT) where the others reach this one")
        }
        joinAddresses = try source.readList("join", Reader.address)
        joinTokenFile = try source.read("join-token-file", Reader.path)
        joinIdentityFile = try source.read("join-identity-file", Reader.path)
        joinAuthorityFile = try source.read("join-authority-file", Reader.path)
        tlsNames = try source.readList("tls-names", Reader.certificateName)
        switch (try source.read("tls-certificate-file", Reader.path), try source.read("tls-key-file", Reader.path)) {
        case (let certificate?, let key?): certificateFiles = (certificate, key)
        case (nil, nil): certificateFiles = nil
        default: throw CommandFailure(description: "tls-certificate-file and tls-key-file belong together: give both or neither")
        }
        eventLoopCount = try source.read("event-loops", Reader.number(in: 1...256)) ?? max(1, sysconf(CInt(_SC_NPROCESSORS_ONLN)))
        if let number = try source.read("connections-max", Reader.number(in: 1...1_000_000)) { connectionsMax = number }
        if let number = try source.read("watchers-max", Reader.number(in: 1...1_000_000)) { watchersMax = number }
        if let number = try source.read("requests-per-second-max", Reader.number(in: 0...1_000_000_000)) { requestsPerSecondMax = number }
        takesShortSchedules = try source.read("short-schedules", Reader.flag) ?? false
        if let number = try source.read("reserve-free-bytes", Reader.number(in: 0...(1 << 50))) { reserveFreeByteCount = number }
        if let number = try source.read("shutdown-grace-seconds", Reader.number(in: 0...3_600)) { shutdownGraceSeconds = number }
        if let level = try source.read("log-level", Reader.logLevel) { logLevel = level }
        audit = try AuditSettings(source)
        auditRetention = try Retention(source)
        backups = try BackupSettings(source, dataDirectory: dataDirectory, sealKeyFile: sealKeyFile, reserveFreeByteCount: reserveFreeByteCount)
    }

    /// What clients dial, once it is known at which port the API listens.
    func apiAddress(port: Int) -> NodeAddress? {
        if let apiAdvertise { return apiAdvertise }
        return NodeAddress(host: Reader.isEveryAddress(host) ? peerAdvertise?.host ?? peerHost : host, port: UInt16(port))
    }

    /// What clients may call this node, besides the names of its directory: each stands in the certificate that the cluster issues.
    var apiHosts: [String] { tlsNames + [host] + (apiAddress(port: max(port, 1)).map { [$0.host] } ?? []) }
}
