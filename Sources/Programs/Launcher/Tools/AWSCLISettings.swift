internal import AWSClient
internal import CommandLine

/// The user's settings that decide what an argument of the AWS CLI means, and how its output looks. They pass through
/// `conclave with`, which hides all other settings.
enum AWSCLISettings {
    static func keepsVariable(_ name: String) -> Bool {
        ["AWS_PAGER", "AWS_DEFAULT_OUTPUT"].contains(name) || name.hasPrefix("AWS_CLI_")
    }

    /// `cli_history` would write the cluster's values into a database in the user's home directory.
    private static func keepsSetting(_ name: String) -> Bool {
        ["output", "parameter_validation"].contains(name) || name.hasPrefix("cli_") && name != "cli_history"
    }

    /// Returns the program's `~/.aws/config`. It has the settings of the profile that a plain `aws` would use, and above
    /// them those of the connection's profile.
    ///
    /// - Parameter variable: Looks up a variable. `source` may hide those that select AWS's profile.
    static func configText(for source: ClientSettingsSource, variable: @escaping (String) -> String?) -> String {
        let awsProfile = variable("AWS_DEFAULT_PROFILE") ?? variable("AWS_PROFILE") ?? "default"
        let files = ClientSettingsSource(variable: variable)
        var settings = files.values(ofProfile: awsProfile).merging(source.selectedProfileValues) { _, own in own }
        // By default, the CLI 1 downloads an argument that is a URL, and sends the page in its place.
        settings["cli_follow_urlparam"] = "false"
        let lines = settings.filter { keepsSetting($0.key) }.map { "\($0.key) = \($0.value)\n" }
        return "[default]\n" + lines.sorted().joined()
    }
}
