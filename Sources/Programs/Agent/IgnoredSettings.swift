internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import Encodings

/// Refuses flags and variables that ask for something that the agent would not do. A configuration file may have
/// unused settings, since several commands share it.
enum IgnoredSettings {
    private static let variablePrefix = EnvironmentVariables.name(of: "agent-")
    private static let flagsWithoutVariable = ["secret", "template", "once"]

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

    /// Names that resemble no setting pass, since Kubernetes sets some for a Service named `conclave-agent`.
    static func refuseVariables(among names: [String]) throws(CommandFailure) {
        let settings = SettingNames.agent + ["config"] + SettingNames.aws + flagsWithoutVariable
        for variable in ClientSettingsSource.unknownVariables(among: names) {
            let typed = variable.dropFirst(variablePrefix.count).lowercased().replacing("_", with: "-")
            guard let setting = Spelling.nearest(to: typed, among: settings).first,
                Spelling.distance(typed, setting) <= 2
            else { continue }
            throw CommandFailure("\(variable) is no setting, and would be ignored; unset it, and give --\(setting)")
        }
    }
}
