/// Resolves settings: a flag overrides an environment variable, which overrides the file.
package struct SettingsSource {
    /// The command-line values, by setting name.
    var flags: [String: String]
    /// Returns an environment variable's value if it is set and not empty.
    var environmentValue: (String) -> String?
    var file: SettingsFile?

    package init(
        flags: [String: String] = [:], environmentValue: @escaping (String) -> String? = { _ in nil },
        file: SettingsFile? = nil
    ) {
        self.flags = flags
        self.environmentValue = environmentValue
        self.file = file
    }

    package func rawSetting(_ name: String) -> RawSetting? {
        if let text = flags[name] { return RawSetting(text: text, origin: "--\(name)") }
        let variable = EnvironmentVariables.name(of: name)
        if let text = self.environmentValue(variable) { return RawSetting(text: text, origin: variable) }
        return file?.rawSetting(name)
    }

    /// Parses a setting. Returns nil if it is not set.
    package func read<Value>(_ name: String, _ parser: (String) throws(InvalidValue) -> Value) throws(CommandFailure)
        -> Value?
    {
        guard let setting = rawSetting(name) else { return nil }
        return try setting.parse(parser)
    }

    /// Parses each item of a list setting.
    package func readList<Value>(_ name: String, _ parser: (String) throws(InvalidValue) -> Value)
        throws(CommandFailure) -> [Value]
    {
        var values: [Value] = []
        for item in rawSetting(name)?.items ?? [] { values.append(try item.parse(parser)) }
        return values
    }
}
