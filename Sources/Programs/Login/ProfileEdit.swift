internal import AWSClient
internal import CommandLine
internal import Files
internal import Glibc
internal import HTTPClient

/// The changes that a sign-in makes to the AWS config file: the session, and the cluster's settings.
struct ProfileEdit {
    private let profile: LoginProfile
    /// Whether the cluster's CA replaces the one that the profile has.
    private let replacesCA: Bool
    /// The config file's path with symbolic links resolved, so that replacing the file preserves the links.
    private let path: String
    /// Where the profile keeps the CAs that it has downloaded.
    let savedCAFile: String

    /// - Throws: If a path is not valid in a profile, so that the command fails before the user signs in.
    init(_ profile: LoginProfile, _ source: ClientSettingsSource, replacesCA: Bool) throws {
        self.profile = profile
        self.replacesCA = replacesCA
        path = realpath(profile.configFile, nil).map(Self.consumeCString) ?? profile.configFile
        savedCAFile = try Self.caPath(Self.directory(of: profile.configFile) + "conclave-ca/\(profile.name).pem")
        _ = try source.caFile().map(Self.caPath)
    }

    /// Lets the command fail before the user signs in, if the file cannot be replaced.
    func checkIsWritable() throws {
        var status = stat()
        if lstat(path, &status) == 0, status.st_mode & S_IFMT != S_IFREG {
            throw CommandFailure("'\(profile.configFile)' is not a regular file; name one in AWS_CONFIG_FILE")
        }
        try SharedFolder.create(directory)
        // Check that the file is writable on the first sign-in only; later ones may not need to change it.
        if profile.cache == nil { _ = try DurableFile(path: path) }
    }

    private var directory: String { Self.directory(of: path) }
    private var section: String { SharedConfig.section(ofProfile: profile.name) }

    /// Re-reads the file before editing it, since the sign-in may have taken minutes.
    ///
    /// - Parameter nodes: The first one becomes the `endpoint_url` of a profile that has none.
    /// - Parameter listsNodes: If false, the profile's list of nodes is removed.
    func write(session: String, region: String, nodes: [APIEndpoint], listsNodes: Bool, trust: ClusterTrust)
        async throws
    {
        try await SharedFolder.withLock(directory) {
            let oldConfig = try SharedConfig.read(path)
            if let url = oldConfig.values(in: section)?["endpoint_url"], url != profile["endpoint_url"],
                let endpoint = try? APIEndpoint.parse(url), !nodes.contains(endpoint)
            {
                throw CommandFailure(
                    "\(profile.displayName) was changed to \(endpoint.url) meanwhile; sign in with another --profile")
            }
            var config = edited(oldConfig, session: session, region: region, nodes: nodes, caFile: try save(trust))
            if !listsNodes { config.remove(SharedConfig.nodesKey, in: section) }
            let text = config.text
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

    /// Returns the value for `ca_bundle`.
    private func save(_ trust: ClusterTrust) throws -> String? {
        switch trust {
        case .system: return nil
        case .file(let path): return try Self.caPath(path)
        case .downloaded(let pem):
            guard (try? TextFile.read(savedCAFile)) != pem else { return savedCAFile }
            try SharedFolder.create(Self.directory(of: savedCAFile))
            let file = try DurableFile(path: savedCAFile)
            try file.write(pem.utf8.span.bytes)
            try file.publish()
            return savedCAFile
        }
    }

    private func edited(
        _ oldConfig: SharedConfig, session: String, region: String, nodes: [APIEndpoint], caFile: String?
    ) -> SharedConfig {
        let values = oldConfig.values(in: section) ?? [:]
        let endpoint = nodes[0]
        var config = oldConfig
        func set(_ name: String, to value: String, replacing: Bool) {
            if replacing || values[name, default: ""].isEmpty { config.set(name, to: value, in: section) }
        }
        set("region", to: region, replacing: true)
        set("endpoint_url", to: endpoint.url, replacing: false)
        if let caFile {
            set("ca_bundle", to: caFile, replacing: replacesCA)
        } else if replacesCA {
            config.remove("ca_bundle", in: section)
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

    private static func directory(of path: String) -> String {
        path.lastIndex(of: "/").map { String(path[...$0]) } ?? "./"
    }

    private static func caPath(_ path: String) throws -> String {
        try RawSetting(text: path, origin: "the CA bundle").parse(absolutePath)
    }

    /// Does not resolve symbolic links, since a link may point to another file after the CA is renewed.
    private static func absolutePath(_ text: String) throws(InvalidValue) -> String {
        let path = text.hasPrefix("/") ? text : (getcwd(nil, 0).map(consumeCString) ?? ".") + "/" + text
        guard path == path.asOneLine.trimmed else { throw InvalidValue("is not valid in a profile; rename the file") }
        return path
    }

    /// Converts a `malloc`ed C string and frees it.
    private static func consumeCString(_ text: UnsafeMutablePointer<CChar>) -> String {
        defer { free(text) }
        return String(cString: text)
    }
}
