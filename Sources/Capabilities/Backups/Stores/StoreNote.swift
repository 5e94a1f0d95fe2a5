internal import CommandLine
internal import FoundationEssentials
internal import Glibc
internal import Node
internal import Operator

/// The settings with which a node last reached its backup, as a file in its data directory. Commands find the backup of
/// a stopped node by it. It has addresses and paths, and no credentials.
struct StoreNote: Equatable, Sendable {
    static let places = ["snapshot-directory", "snapshot-url"]

    /// By the names of their environment variables. Empty if the node has no store.
    private var values: [String: String] = [:]

    init(of settings: [String], in source: SettingsSource) {
        guard Self.namesPlace(source) else { return }
        for name in settings {
            guard let text = source.rawSetting(name)?.text else { continue }
            let isRelativePath = (name.hasSuffix("-file") || name.hasSuffix("-directory")) && !text.hasPrefix("/")
            values[EnvironmentVariables.name(of: name)] =
                isRelativePath ? FileManager.default.currentDirectoryPath + "/" + text : text
        }
    }

    /// A missing or damaged file names no store, which the commands report.
    private init(in directory: DataDirectory) {
        guard let text = try? TextFile.read(directory.snapshotStoreFile) else { return }
        values = (try? JSONDecoder().decode([String: String].self, from: Data(text.utf8))) ?? [:]
    }

    /// Returns the flags and the environment, and the stopped node's settings unless those name another place.
    static func source(flags: [String: String], stoppedIn directory: DataDirectory) -> SettingsSource {
        let given = SettingsSource(flags: flags, environmentValue: EnvironmentVariables.text)
        guard !namesPlace(given) else { return given }
        let note = StoreNote(in: directory)
        return SettingsSource(flags: flags) { EnvironmentVariables.text($0) ?? note.values[$0] }
    }

    private static func namesPlace(_ source: SettingsSource) -> Bool {
        places.contains { source.rawSetting($0) != nil }
    }

    /// Writes the file unless it has these settings.
    func save(in directory: DataDirectory) throws {
        guard self != StoreNote(in: directory) else { return }
        guard !values.isEmpty else { return _ = unlink(directory.snapshotStoreFile) }
        try TextFile.write(
            String(decoding: try JSONEncoder().encode(values), as: UTF8.self), to: directory.snapshotStoreFile)
    }

    /// Has the file rewritten when it is damaged.
    func verifiedFile(in directory: DataDirectory) -> StartupFile {
        StartupFile(
            directory.snapshotStoreFile, isIntact: { self == StoreNote(in: directory) },
            rewrite: { try save(in: directory) })
    }
}
