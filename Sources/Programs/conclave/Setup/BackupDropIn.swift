internal import CommandLine
internal import Crypto
internal import FoundationEssentials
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

    static func writeRule(for directory: String) throws -> String {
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
        guard let existing = try? TextFile.read(path), existing != text, existing.hasPrefix(heading) else {
            return try plan.addFile(SecretBytes(utf8: text), at: path, summary: summary)
        }
        plan.add(summary) { try PackageFiles.write(SecretBytes(utf8: text), to: path) }
    }
}
