internal import AgentConfig
internal import ArgumentParser
package import CommandLine
internal import Crypto

/// The flags that select a client's cluster and credentials.
package struct IdentityOptions: ParsableArguments {
    @Option(help: "YAML file with settings; CONCLAVE_AGENT_CONFIG names it as well.")
    var config: String?

    @Option(
        help:
            "Where the cluster is: https://HOST:PORT, or several nodes separated by commas."
    )
    var endpointUrl: String?

    @Option(help: "PEM file of the authorities to trust. (default: those of the system)")
    var caBundle: String?

    @Option(help: "Region of the cluster.")
    var region: String?

    @Option(help: "ARN of the role to assume. (default: none; the user's own credentials are used)")
    var roleArn: String?

    @Option(help: "Name of the sessions, which the cluster shows in their ARN. (default: the name of this machine)")
    var roleSessionName: String?

    @Option(help: "File with a token of this platform, which it renews.")
    var webIdentityTokenFile: String?

    @Flag(help: "Assume --role-arn with this CI job's token, and ignore AWS's variables and profiles.")
    var jobToken = false

    @Option(help: "File with a user's credentials. (default: ~/.aws/credentials)")
    var sharedCredentialsFile: String?

    @Option(help: "The AWS profile. Its settings override AWS's variables. (or CONCLAVE_PROFILE)")
    var profile: String?

    package init() {}

    private var flagValues: [String: String?] {
        [
            "endpoint-url": endpointUrl, "ca-bundle": caBundle, "region": region, "role-arn": roleArn,
            "role-session-name": roleSessionName,
            "web-identity-token-file": webIdentityTokenFile, "shared-credentials-file": sharedCredentialsFile,
            "profile": profile, JobToken.flagName: jobToken ? "true" : nil,
        ]
    }

    /// One of these flags that was set on the command line, with its dashes; nil if none was.
    package var firstSetFlag: String? {
        ((SettingNames.aws + [JobToken.flagName]).first { flagValues[$0] ?? nil != nil } ?? config.map { _ in "config" })
            .map { "--\($0)" }
    }

    /// Reads the settings, and prints their warnings to standard error unless `isQuiet` is set.
    package func settingsSource(extraFlags flags: [String: String?] = [:], isQuiet: Bool = false) throws(CommandFailure)
        -> ClientSettingsSource
    {
        let file = config ?? EnvironmentVariables.text(EnvironmentVariables.name(of: "agent-config"))
        let source = ClientSettingsSource(
            flags: flagValues.merging(flags) { own, _ in own }.compactMapValues { $0 },
            variable: EnvironmentVariables.text,
            file: try file.map { path throws(CommandFailure) in try AgentConfigFile(path: path) },
            appToken: AppToken.fromEnvironment())
        if !isQuiet { for warning in source.warnings { FileHandles.warn(warning + ".") } }
        return source
    }
}
