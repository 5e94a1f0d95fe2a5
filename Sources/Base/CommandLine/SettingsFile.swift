/// The YAML file of `--config`: one mapping of setting names to values.
package struct SettingsFile {
    let path: String
    /// Lists are joined with commas. Empty and null values count as unset.
    private var values: [String: String] = [:]

    /// - Parameter names: All known setting names.
    /// - Parameter listNames: The settings that accept several values.
    package init(path: String, names: [String], listNames: some Collection<String>) throws(CommandFailure) {
        try self.init(try TextFile.read(path), path: path, names: names, listNames: listNames)
    }

    package init(_ text: String, path: String, names: [String], listNames: some Collection<String>)
        throws(CommandFailure)
    {
        self.path = path
        guard let root = try YAMLReader.read(text, path: path), !root.isNull else { return }
        guard let mapping = root.pairs else {
            throw CommandFailure(
                "'\(path)' must hold one mapping of setting names to values, like 'listen: 127.0.0.1:8443'")
        }
        for (key, value) in mapping {
            guard let name = key.text, names.contains(name) else {
                let knownNames = names.joined(separator: ", ")
                throw CommandFailure("'\(path)' has the unknown setting '\(key.text ?? "?")'; known are \(knownNames)")
            }
            guard !value.isNull else { continue }
            let items = listNames.contains(name) ? value.items ?? [value] : [value]
            let texts = items.compactMap { $0.text }
            guard texts.count == items.count else {
                throw CommandFailure("'\(name)' in '\(path)' must be a single value")
            }
            values[name] = texts.joined(separator: ",")
        }
    }

    func rawSetting(_ name: String) -> RawSetting? {
        values[name].flatMap { $0.isEmpty ? nil : RawSetting(text: $0, origin: "\(name) in '\(path)'") }
    }
}
