internal import CommandLine
internal import Crypto
internal import Glibc
internal import HTTPClient
internal import JSON
internal import Keyring
internal import Telemetry

/// Credentials provided by another program. The agent never uses this source, since it would call itself.
package enum ExternalCredentials: Equatable, Sendable {
    case process(CredentialProcess)
    case container(ContainerEndpoint)

    static let byteCountMax = 64 << 10

    func fetch() async throws(ClientFailure) -> AccessCredentials {
        switch self {
        case .process(let process):
            try Self.parse(try await process.output(), from: process.displayName, isFromProcess: true)
        case .container(let endpoint):
            try Self.parse(try await endpoint.fetch(), from: endpoint.displayName, isFromProcess: false)
        }
    }

    /// Parses the credentials JSON. Errors never quote the input.
    private static func parse(_ text: SecretBytes, from sourceName: String, isFromProcess: Bool) throws(ClientFailure)
        -> AccessCredentials
    {
        func member(_ name: String, of json: JSONValue) throws(ClientFailure) -> String? {
            guard let value = json[name], value.kind != .null, value.text != "" else { return nil }
            guard let text = value.text, text.isVisibleASCII else {
                throw ClientFailure("\(sourceName) gave an invalid \(name)")
            }
            return text
        }
        guard let json = try? JSONReader.read(text.bytes, secretMembers: ["SecretAccessKey"]),
            let id = try member("AccessKeyId", of: json),
            case .secret(let secret)? = json["SecretAccessKey"], secret.count > 0,
            !isFromProcess || json["Version"]?.integer(in: 1...1) != nil
        else {
            throw ClientFailure(
                "\(sourceName) gave no JSON object with \(isFromProcess ? "Version 1, " : "")AccessKeyId and SecretAccessKey"
            )
        }
        var credentials = AccessCredentials(
            accessKeyID: id, secret: secret,
            sessionToken: try member(isFromProcess ? "SessionToken" : "Token", of: json))
        if let time = try member("Expiration", of: json) {
            guard let expiry = LoginToken.parseTime(time) else {
                throw ClientFailure("\(sourceName) gave an Expiration that is not in RFC 3339")
            }
            credentials.expiry = expiry
        }
        guard credentials.isValid(at: WallClock.seconds) else {
            throw ClientFailure(
                "\(sourceName) gave expired credentials; renew them there, or check the clock of this machine")
        }
        return credentials
    }
}

extension ClientSettingsSource {
    /// If no other source has a key, continues in botocore's order: the profile's `credential_process`, then the
    /// container endpoint.
    ///
    /// - Throws: ``CommandFailure`` if AWS's tools would use a source that this program does not support, since
    ///   skipping it would select a different identity.
    func withExternalCredentials() throws(CommandFailure) -> ClientSettingsSource {
        var source = self
        switch try? ClientIdentity(self) {
        case .environmentVariables?, .webIdentity?, .external?: return self
        case .login(let profile)?: guard profile.cache == nil else { return self }
        case .profile?, nil: break
        }
        let name = rawSetting("profile")?.text ?? "default"
        var credentialsFileValues: [String: String]?
        if let path = try? credentialsFile() {
            var status = stat()
            if stat(path, &status) == 0 ? status.st_mode & S_IFMT == S_IFREG : errno != ENOENT && errno != ENOTDIR {
                // An unreadable file or an incomplete key is reported later, with its own error.
                guard let text = try? PrivateFile.read(path), CredentialsFile.credentials(of: name, in: text) == nil
                else { return self }
                credentialsFileValues = SharedConfig(TextEncoding.ascii(text).unwipedString).values(in: name)
                guard credentialsFileValues?["aws_access_key_id"] == nil else { return self }
            }
        }
        // Without HOME there may be no files to look for.
        let configFile = try? expandingHome(variable("AWS_CONFIG_FILE") ?? "~/.aws/config")
        let configFileValues = try configFile.flatMap { path throws(CommandFailure) in
            try LoginProfile.config(at: path).values(in: SharedConfig.section(ofProfile: name))
        }
        let values = (configFileValues ?? [:]).merging(credentialsFileValues ?? [:]) { _, credentialsFileValues in
            credentialsFileValues
        }.filter { !$0.value.isEmpty }
        try Self.checkSupported(values, profile: name)
        if let command = values["credential_process"] {
            let fileVariable =
                credentialsFileValues?["credential_process"] == nil ? "AWS_CONFIG_FILE" : "AWS_SHARED_CREDENTIALS_FILE"
            source.externalCredentials = .process(
                try CredentialProcess(command, profile: name, fileVariable: fileVariable))
            source.loginProfile = try? LoginProfile(self)
        } else if configFileValues != nil || credentialsFileValues != nil
            || (name == "default" && flags["shared-credentials-file"] == nil)
        {
            // A mistyped profile or file name must not fall back to the container's identity.
            source.externalCredentials = try ContainerEndpoint(variable).map { .container($0) }
        }
        return source
    }

    private static func checkSupported(_ values: [String: String], profile: String) throws(CommandFailure) {
        let hasProcess = values["credential_process"] != nil
        if hasProcess, values["login_session"] != nil {
            throw CommandFailure(
                description:
                    "the profile \(profile.asOneLine) has both login_session and credential_process; remove one of them"
            )
        }
        let unsupportedKeys =
            ["web_identity_token_file", "role_arn", "sso_session", "sso_account_id", "sso_role_name"]
            + (hasProcess ? [] : ["aws_access_key_id"])
        guard let key = unsupportedKeys.first(where: { values[$0] != nil }) else { return }
        let quotedProfile = (try? SharedConfig.profileName(profile)) ?? profile.asOneLine.shellQuoted
        throw CommandFailure(
            description:
                "the profile \(quotedProfile) has \(key), which conclave does not support in AWS's configuration; use a second profile with: "
                + "credential_process = aws configure export-credentials --format process --profile \(quotedProfile)")
    }
}
