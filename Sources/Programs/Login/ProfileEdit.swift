internal import AWSClient
internal import CommandLine
internal import Files
internal import Glibc
internal import HTTPClient

/// The changes that a sign-in makes to the AWS config file: the session, and any settings missing from the profile.
struct ProfileEdit {
    private let profile: LoginProfile
    private let endpoint: APIEndpoint
    private let settings: [(name: String, value: String)]
    /// The config file's path with symbolic links resolved, so that replacing the file preserves the links.
    private let path: String

    /// - Throws: If a setting is missing or the file cannot be replaced, so that the command fails before the user
    ///   signs in.
    init(_ profile: LoginProfile, _ source: ClientSettingsSource, endpoint: APIEndpoint) throws {
        guard let region = try source.read("region", ClientSettings.parseRegion) else {
            throw CommandFailure("\(profile.displayName) names no region: give the cluster's with --region")
        }
        let caFile = try source.caFile().map {
            try RawSetting(text: $0, origin: "the CA bundle").parse(Self.absolutePath)
        }
        settings =
            [("region", region), ("endpoint_url", endpoint.url)] + (caFile.map { [("ca_bundle", $0)] } ?? [])
        self.profile = profile
        self.endpoint = endpoint
        path = realpath(profile.configFile, nil).map(Self.consumeCString) ?? profile.configFile
        var status = stat()
        if lstat(path, &status) == 0, status.st_mode & S_IFMT != S_IFREG {
            throw CommandFailure("'\(profile.configFile)' is not a regular file; name one in AWS_CONFIG_FILE")
        }
        try SharedFolder.create(directory)
        // Check that the file is writable on the first sign-in only; later ones may not need to change it.
        if profile.cache == nil { _ = try DurableFile(path: path) }
    }

    private var directory: String { path.lastIndex(of: "/").map { String(path[...$0]) } ?? "." }

    /// Re-reads the file before editing it, since the sign-in may have taken minutes.
    func write(session: String, nodes: [APIEndpoint]) async throws {
        try await SharedFolder.withLock(directory) {
            let oldConfig = try SharedConfig.read(path)
            let text = edited(oldConfig, session: session, nodes: nodes).text
            guard text != oldConfig.text else { return }
            let file = try DurableFile(path: path)
            var status = stat()
            if stat(path, &status) == 0 {
                // Only root can keep another user's ownership.
                _ = fchown(file.descriptor, status.st_uid, status.st_gid)
                fchmod(file.descriptor, status.st_mode & 0o777)
            }
            try file.write(text.utf8.span.bytes)
            try file.publish()
        }
    }

    private func edited(_ oldConfig: SharedConfig, session: String, nodes: [APIEndpoint]) -> SharedConfig {
        let section = SharedConfig.section(ofProfile: profile.name)
        let values = oldConfig.values(in: section) ?? [:]
        var config = oldConfig
        for (name, value) in settings where values[name, default: ""].isEmpty {
            config.set(name, to: value, in: section)
        }
        let profileEndpoint = values["endpoint_url"].flatMap { try? APIEndpoint.parse($0) } ?? endpoint
        if values[SharedConfig.nodesKey] == nil, let list = SharedConfig.nodeList(nodes, beside: profileEndpoint) {
            config.set(SharedConfig.nodesKey, to: list, in: section)
        }
        if values["services"] == nil {
            // An existing `services` section of that name belongs to other profiles, so pick an unused name.
            var name = profile.name
            while config.values(in: "services \(name)") != nil { name += "-sign-in" }
            config.set("services", to: name, in: section)
            config.append(SharedConfig.services(named: name, at: profileEndpoint))
        }
        config.set("login_session", to: session, in: section)
        return config
    }

    /// Does not resolve symbolic links, since a link may point to another file after the CA is renewed.
    private static func absolutePath(_ text: String) throws(InvalidValue) -> String {
        let path = text.hasPrefix("/") ? text : (getcwd(nil, 0).map(consumeCString) ?? ".") + "/" + text
        guard path == path.asOneLine.trimmed else { throw InvalidValue("cannot stand in a profile; rename the file") }
        return path
    }

    /// Converts a `malloc`ed C string and frees it.
    private static func consumeCString(_ text: UnsafeMutablePointer<CChar>) -> String {
        defer { free(text) }
        return String(cString: text)
    }
}
