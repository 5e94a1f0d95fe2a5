internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import Encodings

/// Refuses flags and variables that ask for something that the agent would not do. A configuration file may have
/// unused settings, since several commands share it.
enum IgnoredSettings {
    private static let variablePrefix = EnvironmentVariables.name(of: "agent-")
    private static let flagsWithoutVariable = ["secret", "template", "once"]
    /// A name that begins with one of these can only be meant as a setting.
    private static let settingWords = ["refresh-", "reload-", "endpoint-"]

    static func refuseFlags(in source: ClientSettingsSource, settings: AgentSettings, isSingleRun: Bool)
        throws(CommandFailure)
    {
        // SIGHUP may bring files from the configuration file.
        let neverHasFiles = settings.files.isEmpty && source.file == nil
        let rules: [(applies: Bool, flags: [String], cause: String)] = [
            (isSingleRun, ["token-file", "token-owner", "refresh-seconds"], "with --once"),
            (settings.listener == nil, ["token-file", "token-owner"], "while listen is 'none'"),
            (
                neverHasFiles, ["refresh-seconds", "reload-pid-file", "reload-command"],
                "without --secret or --template"
            ),
            (settings.reload.pidFile == nil, ["reload-signal"], "without --reload-pid-file"),
        ]
        for rule in rules where rule.applies {
            guard let flag = rule.flags.first(where: { source.flags[$0] != nil }) else { continue }
            throw CommandFailure("--\(flag) has no effect \(rule.cause); remove it")
        }
    }

    /// The variables with the agent's prefix that are no settings, except those that Kubernetes sets for a Service.
    static func unknownVariables(among names: [String]) -> [String] {
        ClientSettingsSource.unknownVariables(among: EnvironmentVariables.unknownNames(among: names, settings: []))
    }

    /// Names that resemble no setting pass, since a deployment may have its own, like `CONCLAVE_AGENT_VERSION`.
    static func refuseVariables(among names: [String]) throws(CommandFailure) {
        let settings = SettingNames.agent + ["config"] + SettingNames.aws + flagsWithoutVariable
        for variable in unknownVariables(among: names) {
            let typed = variable.dropFirst(variablePrefix.count).lowercased().replacing("_", with: "-")
            var meant = Spelling.nearest(to: typed, among: settings).filter { Spelling.distance(typed, $0) <= 2 }
            if meant.isEmpty, let word = settingWords.first(where: (typed + "-").hasPrefix) {
                meant = settings.filter { $0.hasPrefix(word) }
            }
            guard !meant.isEmpty else { continue }
            let flags = meant.map { "--" + $0 }.joined(separator: " or ")
            throw CommandFailure("\(variable) is no setting, and would be ignored; unset it, and give \(flags)")
        }
    }
}
