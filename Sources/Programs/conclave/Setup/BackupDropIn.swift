internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Glibc
internal import Operator

/// The drop-in that lets the service write to the backup's directory.
///
/// It never names the share itself. systemd inspects each path of `ReadWritePaths` before it starts the service, so a
/// share that fails or hangs would keep the node from starting. Below the named directory, file permissions still apply.
enum BackupDropIn {
    private static let heading =
        "# Written by `conclave setup`. It names no share, so that the node starts while one is away.\n"

    static func text(for location: BackupLocation) throws -> String {
        // Naming / would also open /usr and /etc, which `full` keeps read-only.
        let rule = location.localParent == "/" ? "ProtectSystem=full\n" : try writeRule(for: location.localParent)
        return heading + "[Service]\n" + rule
    }

    /// What release 0.11.0 wrote.
    static func formerText(for directory: String) throws -> String { "[Service]\n" + (try writeRule(for: directory)) }

    private static func writeRule(for directory: String) throws -> String {
        guard directory.utf8.allSatisfy({ $0 >= 0x20 && !"\"\\\u{7F}".utf8.contains($0) }) else {
            throw CommandFailure(
                "the backup directory's name has a quote, backslash or control character; choose another")
        }
        return "ReadWritePaths=\"-\(directory.replacing("%", with: "%%"))\"\n"
    }

    /// Plans the drop-in of a new node. It replaces one of an earlier run, but none that somebody else has written.
    static func plan(for directory: String, at location: BackupLocation, _ plan: inout SetupPlan) throws {
        let (path, text) = (PackageFiles.dropIn, try text(for: location))
        let summary = "Let the service write to \(directory), in \(path)"
        guard let existing = try? TextFile.read(path), existing != text,
            try existing.hasPrefix(heading) || existing == formerText(for: directory)
        else { return try plan.addFile(SecretBytes(utf8: text), at: path, summary: summary) }
        plan.add(summary) { try PackageFiles.write(SecretBytes(utf8: text), to: path) }
    }

    /// Plans to replace the drop-in of 0.11.0 if nobody has edited it, and warns of any other that names the share.
    static func planRepair(_ file: ConfigurationFile, _ plan: inout SetupPlan) throws {
        guard let directory = file.settings["snapshot-directory"], directory.hasPrefix("/") else { return }
        let location = try BackupLocation(directory, dataDirectory: try file.dataDirectory.path)
        let replacement = try text(for: location)
        let folder = PackageFiles.dropInDirectory
        for name in (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? [] where name.hasSuffix(".conf") {
            let path = "\(folder)/\(name)"
            guard let existing = try? TextFile.read(path) else { continue }
            if path == PackageFiles.dropIn, existing == (try? formerText(for: directory)),
                (try? PackageFiles.regularFileStatus(path)) != nil
            {
                plan.add("Change \(path), so that the node starts while \(directory) is away") {
                    try PackageFiles.write(SecretBytes(utf8: replacement), to: path)
                    _ = try? SystemdService.run(["systemctl", "daemon-reload"])
                }
            } else if namesShare(existing, directory: directory, at: location) {
                MachineChecks.warn(
                    "this node does not start while '\(directory)' fails or hangs. In '\(path)', replace that path of "
                        + "ReadWritePaths with the line \(replacement.split(separator: "\n").last ?? ""), "
                        + "and run: sudo systemctl daemon-reload")
            }
        }
    }

    static func repairAfterUpgrade() async throws {
        var plan = SetupPlan()
        try planRepair(try ConfigurationFile.read(), &plan)
        if !plan.isEmpty { try await plan.perform() }
    }

    /// Whether a drop-in's `ReadWritePaths` has the backup's directory, or another one of its share.
    static func namesShare(_ dropIn: String, directory: String, at location: BackupLocation) -> Bool {
        let setting = "ReadWritePaths="
        let values = dropIn.split(whereSeparator: \.isNewline).map(\.trimmed).filter { $0.hasPrefix(setting) }
            .map { $0.dropFirst(setting.count).replacing("%%", with: "%") }
        let paths = values.flatMap { value in
            // Every second part stands in quotes, and may have spaces.
            value.split(separator: "\"", omittingEmptySubsequences: false).enumerated().flatMap { index, part in
                index.isMultiple(of: 2) ? part.split(separator: " ") : [part]
            }
        }
        func names(_ path: String) -> [String] { path.split(separator: "/").map(String.init) }
        return paths.map { names(String($0.drop { "-+".contains($0) })) }.contains { path in
            path == names(directory)
                || path.count > names(location.localParent).count && names(location.path).starts(with: path)
        }
    }
}
