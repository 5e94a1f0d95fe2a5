internal import ArgumentParser
internal import CommandLine
internal import Encodings
internal import FoundationEssentials

/// Derives a node's settings from setup's flags and token.
struct RequestedSettings {
    /// Holds 400 days, the default age, at about 100 reads a second.
    private static let auditTrailGiBMax = 64

    /// What the flags demand. Paths are absolute.
    var required: [String: String]
    /// What applies unless a flag or the configuration file says otherwise.
    private(set) var defaults: [String: String]

    /// - Parameter inherited: The settings in the token.
    /// - Parameter configured: The settings in the file that will stay.
    init(
        flags: [String: String], host: String?, isIPv6Only: Bool = false, inherited: [String: String] = [:],
        configured: [String: String] = [:]
    ) throws {
        required = flags.filter { !$0.value.isEmpty }
        for (name, path) in required where name.hasSuffix("-file") || name.hasSuffix("-directory") {
            let absolute = path.hasPrefix("/") ? path : "\(FileManager.default.currentDirectoryPath)/\(path)"
            required[name] = "/" + absolute.split(separator: "/").filter { $0 != "." }.joined(separator: "/")
        }
        let wildcard = isIPv6Only ? "[::]" : "0.0.0.0"
        defaults = ["listen": "\(wildcard):8443", "peer-listen": "\(wildcard):8444"]
            .merging(Self.shared(among: inherited)) { $1 }
        defaults["join"] = inherited["join"]
        guard let host else { return }
        _ = try RawSetting(text: host, origin: "--host").parse(SettingParser.certificateName)
        for (listener, advertised) in ["listen": "api-advertise", "peer-listen": "peer-advertise"] {
            // A configured address may have another port than its listener, as behind NAT.
            if configured[advertised].flatMap({ NodeAddress($0) })?.host == host { continue }
            let text = required[listener] ?? configured[listener] ?? defaults[listener] ?? ""
            let port = try RawSetting(text: text, origin: "--\(listener)").parse(SettingParser.listenAddress).port
            guard let address = NodeAddress(host: host, port: UInt16(port)) else {
                throw CommandFailure("nobody can dial '\(host)' at port \(port); check --host and --\(listener)")
            }
            required[advertised] = address.description
        }
    }

    /// Gives the trail a tenth of the free space, so that the trails of five nodes take at most half of it.
    mutating func sizeAuditTrail(freeByteCount: Int) {
        let gibibytes = min((freeByteCount / 10) >> 30, Self.auditTrailGiBMax)
        // A small disk keeps the default of 1 GiB while five trails of that size fit.
        let smallSize = max(64, min((freeByteCount / 6) >> 20, 1_024)) << 20
        defaults["audit-keep-bytes"] = "\(gibibytes > 0 ? gibibytes << 30 : smallSize)"
    }

    /// Selects the settings that a token passes on: those with a flag, except listeners on one machine's address.
    static func shared(among settings: [String: String]) -> [String: String] {
        let names = SetupSettingFlags.settingNames
        return settings.filter { name, value in
            guard names.contains(name) else { return false }
            guard name.hasSuffix("listen") else { return true }
            return (try? SettingParser.listenAddress(value)).map { SettingParser.isWildcardAddress($0.host) } ?? false
        }
    }
}
