internal import AuditTrail
internal import CommandLine
internal import HTTPClient
internal import S3

/// The settings of the audit trail; ``AuditFlags`` describes them.
struct AuditSettings: Sendable {
    /// Whether the node always records, regardless of the cluster-wide audit switch.
    let isAlwaysOn: Bool
    let failureMode: Trail.FailureMode
    let retention: Retention
    var sinks: [any AuditSink] = []
    private let tls: ClientTLS
    private let authorizationFile: String?

    /// Reads no files, since those of a receiver must not keep a node from serving.
    ///
    /// - Returns: Nil if the node never keeps a trail, regardless of the cluster-wide audit switch.
    init?(_ source: SettingsSource) throws(CommandFailure) {
        failureMode = try source.read("audit-on-failure", Self.parseFailureMode) ?? .refuse
        retention = try Retention(source)
        let caFile = try source.read("audit-ca-file", SettingParser.outputFile)
        authorizationFile = try source.read("audit-sink-authorization-file", SettingParser.outputFile)
        let certificateFile = try source.read("audit-certificate-file", SettingParser.outputFile)
        let keyFile = try source.read("audit-key-file", SettingParser.outputFile)
        var tls = ClientTLS(caPath: caFile, unknownCAAdvice: "see audit-ca-file")
        if let certificateFile, let keyFile { tls.clientCertificate = (certificateFile, keyFile) }
        self.tls = tls
        if let address = try source.read("audit-syslog", SettingParser.address) {
            sinks.append(SyslogSink(address: address, tls: tls))
        }
        if let url = try source.read("audit-sink", Self.parseURL) {
            sinks.append(HTTPSink(url: url, tls: tls, authorizationFile: authorizationFile))
        }
        let archiveAddress = try source.read("audit-archive-url", S3Address.parse)
        let isOn = try source.read("audit", SettingParser.flag)
        guard isOn != false else { return nil }
        isAlwaysOn = isOn == true
        if let archiveAddress { sinks.append(ArchiveSink(folder: S3Folder(archiveAddress, try S3Settings(source)))) }
        guard (certificateFile == nil) == (keyFile == nil) else {
            throw CommandFailure(
                "a client certificate needs both audit-certificate-file and audit-key-file; set the other one, too")
        }
    }

    /// Checks that the files for the syslog server and the sink are readable and valid.
    func checkFiles() throws(CommandFailure) {
        if let authorizationFile { _ = try HTTPSink.authorization(in: authorizationFile) }
        if tls.caPath != nil || tls.clientCertificate != nil {
            do throws(ClientFailure) { _ = try tls.context() } catch {
                throw CommandFailure(error.description)
            }
        }
    }

    private static func parseFailureMode(_ text: String) throws(InvalidValue) -> Trail.FailureMode {
        guard let mode = Trail.FailureMode(rawValue: text.trimmed) else {
            throw InvalidValue("is neither refuse nor continue")
        }
        return mode
    }

    private static func parseURL(_ text: String) throws(InvalidValue) -> HTTPSURL {
        guard let url = HTTPSURL(text.trimmed) else {
            throw InvalidValue("is not an address like https://logs.example.org/conclave")
        }
        return url
    }
}

extension Retention {
    /// Reads the retention settings. They also apply on a node with `audit: false`, which still keeps copies of other
    /// nodes' trails.
    init(_ source: SettingsSource) throws(CommandFailure) {
        self.init()
        if let count = try source.read("audit-keep-days", SettingParser.days(in: 1...36_500)) { days = count }
        if let count = try source.read("audit-keep-bytes", SettingParser.number(in: 1...(1 << 50))) {
            byteCount = count
        }
        copyByteCount = try source.read("audit-copy-keep-bytes", SettingParser.number(in: 0...(1 << 50)))
    }
}
