internal import AuditTrail
internal import SecretStore

/// The settings of the audit trail; docs/audit.md explains them.
struct AuditSettings: Sendable {
    static let names = [
        "audit", "audit-on-failure", "audit-keep-days", "audit-keep-bytes", "audit-syslog", "audit-sink", "audit-sink-authorization-file",
        "audit-ca-file",
    ]

    let failureMode: Trail.FailureMode
    var retention = Retention()
    var sinks: [any AuditSink] = []

    /// - Returns: Nil if the node keeps no trail.
    init?(_ source: SettingsSource) throws(SettingsError) {
        failureMode = try source.read("audit-on-failure", Self.failureMode) ?? .refuse
        if let days = try source.read("audit-keep-days", Reader.number(in: 1...36_500)) { retention.days = days }
        if let count = try source.read("audit-keep-bytes", Reader.number(in: 1...(1 << 50))) { retention.byteCount = count }
        let authorities = try source.read("audit-ca-file", Reader.file)
        let authorization = try source.read("audit-sink-authorization-file", Reader.file)
        if let address = try source.read("audit-syslog", Reader.address) { sinks.append(SyslogSink(address: address, authoritiesFile: authorities)) }
        if let url = try source.read("audit-sink", Self.url) {
            sinks.append(HTTPSink(url: url, authoritiesFile: authorities, authorizationFile: authorization))
        }
        let isOn = try source.read("audit", Reader.flag)
        if isOn == nil, let given = Self.names.compactMap(source.given).first {
            throw SettingsError(
                description: "\(given.origin) does nothing while the audit trail is off; set audit to true, or to false if you mean that")
        }
        guard isOn == true else { return nil }
        if let authorities { _ = try TextFile.readPEM(authorities) }
        if let authorization { _ = try HTTPSink.authorization(in: authorization) }
    }

    private static func failureMode(_ text: String) throws(Objection) -> Trail.FailureMode {
        guard let mode = Trail.FailureMode(rawValue: text.trimmed) else { throw Objection("is neither refuse nor continue") }
        return mode
    }

    private static func url(_ text: String) throws(Objection) -> FunctionURL {
        guard let url = FunctionURL(text.trimmed) else { throw Objection("is not an address like https://logs.example.org/conclave") }
        return url
    }
}
