internal import CommandLine
internal import Crypto
internal import Glibc
internal import Keyring

/// The profiles in AWS's two shared files, `~/.aws/config` and `~/.aws/credentials`.
struct SharedProfiles {
    /// One profile, merged from both files. As in botocore, the credentials file wins.
    struct Profile {
        let name: String
        fileprivate(set) var configFileSettings: [String: RawSetting] = [:]
        fileprivate(set) var credentialsFileSettings: [String: RawSetting] = [:]
        fileprivate(set) var problems: [(problem: SectionSettings.Problem, file: String)] = []

        /// Whether the credentials file has an access key for this profile, or a part of one.
        var hasKeyInCredentialsFile: Bool { credentialsFileSettings["aws_access_key_id"] != nil }
        /// Whether the profile has credentials of its own, or a way to get them.
        var hasCredentials: Bool {
            ["aws_access_key_id", "credential_process", "login_session", "role_arn", "sso_account_id", "sso_session"]
                .contains { self[$0] != nil }
        }
        var displayName: String { "the profile \(name.asOneLine)" }
        var quotedName: String { (try? SharedConfig.profileName(name)) ?? name.asOneLine.shellQuoted }

        subscript(_ key: String) -> RawSetting? { credentialsFileSettings[key] ?? configFileSettings[key] }

        /// Throws if the syntax of either file, or of `onlyFile`, leaves the profile's identity in doubt.
        func checkSyntax(of onlyFile: String? = nil) throws(CommandFailure) {
            for (problem, file) in problems where problem.isFatal && file == onlyFile ?? file {
                throw CommandFailure(problem.description(in: file))
            }
        }
    }

    let configFile: String?
    let credentialsFile: String?
    /// Why a file could not be read. It matters only to a client that needs a profile.
    private(set) var failure: CommandFailure?
    private(set) var config = SharedConfig("")
    private var credentialsConfig = SharedConfig("")

    /// Reads both files. A file that is missing or has no path counts as empty.
    init(configFile: String?, credentialsFile: String?) {
        self.configFile = configFile
        self.credentialsFile = credentialsFile
        do throws(CommandFailure) {
            if let configFile { config = try SharedConfig.read(configFile) }
        } catch { failure = error }
        do throws(CommandFailure) {
            if let credentialsFile, let text = try Self.readCredentials(credentialsFile) {
                credentialsConfig = CredentialsFile(text).config
            }
        } catch { failure = error }
    }

    /// Accepts any mode, since only the use of a key or command in the file requires it to be private.
    private static func readCredentials(_ path: String) throws(CommandFailure) -> SecretBytes? {
        if let text = try? PrivateFile.readText(path) { return text }
        var status = stat()
        guard stat(path, &status) == 0 else {
            guard errno != ENOENT, errno != ENOTDIR else { return nil }
            throw CommandFailure("cannot open '\(path)': \(String(cString: strerror(errno)))")
        }
        guard status.st_mode & S_IFMT == S_IFREG else { return nil }
        let text = try TextFile.read(path)
        return SecretBytes(copying: text.utf8.span.bytes)
    }

    /// Returns nil if neither file has the profile.
    func profile(named name: String) -> Profile? {
        let inConfig = SectionSettings(SharedConfig.section(ofProfile: name), in: config)
        let inCredentials = SectionSettings(name, in: credentialsConfig)
        guard inConfig != nil || inCredentials != nil else { return nil }
        var profile = Profile(name: name)
        profile.configFileSettings = Self.settings(inConfig?.values, of: profile.displayName, in: configFile)
        profile.credentialsFileSettings = Self.settings(
            inCredentials?.values, of: profile.displayName, in: credentialsFile)
        let services = profile["services"].flatMap { SectionSettings("services \($0.text)", in: config) }
        for case (let section?, let file?) in [
            (inConfig, configFile), (services, configFile), (inCredentials, credentialsFile),
        ] {
            profile.problems += section.problems.map { ($0, file) }
        }
        return profile
    }

    /// Returns all of a profile's values, also the empty ones, which turn off a default such as the AWS CLI's pager.
    func values(ofProfile name: String) -> [String: String] {
        (config.values(in: SharedConfig.section(ofProfile: name)) ?? [:])
            .merging(credentialsConfig.values(in: name) ?? [:]) { _, winner in winner }
    }

    /// Returns a service's `endpoint_url` from the `services` section that the profile names.
    ///
    /// - Parameter service: The service's key in that section, such as `secrets_manager`.
    func serviceEndpoint(_ service: String, of profile: Profile) throws(CommandFailure) -> RawSetting? {
        guard let name = profile["services"] else { return nil }
        let section = "services \(name.text)"
        guard let values = config.nestedValues(of: service, in: section) else {
            throw CommandFailure("\(name.origin) names the section [\(section.asOneLine)], which is missing; add it")
        }
        return Self.settings(values, of: "\(service) in [\(section.asOneLine)]", in: configFile)["endpoint_url"]
    }

    /// Completes a sentence about a profile that does not exist.
    var absenceDescription: String {
        let files = [configFile, credentialsFile].compactMap { $0.map { "'\($0)'" } }
        return files.isEmpty ? "cannot be found: HOME is not set" : "is not in \(files.joined(separator: " or "))"
    }

    private static func settings(_ values: [String: String]?, of owner: String, in file: String?)
        -> [String: RawSetting]
    {
        guard let values, let file else { return [:] }
        return Dictionary(
            uniqueKeysWithValues: values.filter { !$0.value.isEmpty }.map { key, text in
                (key, RawSetting(text: text, origin: "\(key) of \(owner) in '\(file)'"))
            })
    }
}
