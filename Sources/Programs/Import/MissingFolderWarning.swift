internal import AWSClient
internal import CommandLine
internal import Encodings

/// Warns that an import has stored a file's keys as top-level secrets, and has the commands that undo it.
///
/// The commands name ARNs, so they cannot touch a secret of the same name in another cluster, or one that is created
/// later.
struct MissingFolderWarning: Encodable {
    let message: String
    /// Shell commands. Empty in a dry run.
    let undo: [String]

    /// Fails unless the import writes a secret that has no folder.
    init?(_ entries: [ImportReport.Entry], isDryRun: Bool) {
        let written = entries.filter { $0.result.verb != nil }
        guard written.contains(where: { !$0.name.contains("/") }) else { return nil }
        let options = ConnectionFlags().suffix
        undo =
            isDryRun ? [] : Self.deletion(of: written, options: options) + Self.rollbacks(of: written, options: options)

        let verb = isDryRun ? "would store" : "has stored"
        var sentences = [
            "the import \(verb) secrets without a folder.",
            "For a folder, repeat it with an option like --prefix dev/shop/.",
        ]
        let completed = written.filter { $0.result == .completed }.map(\.name).joined(separator: ", ")
        if !isDryRun, !completed.isEmpty {
            sentences.append("These secrets existed without a value, and keep the imported one: \(completed).")
        }
        message = sentences.joined(separator: " ")
    }

    var text: String {
        let heading = "Warning: \(message)" + (undo.isEmpty ? "" : " To undo this import, run:")
        return ([heading] + undo.map { "  " + $0 }).map(\.asOneLine).joined(separator: "\n")
    }

    /// Returns one loop over the secrets that were created, if there are any.
    private static func deletion(of entries: [ImportReport.Entry], options: String) -> [String] {
        let arns = entries.filter { $0.result == .created }.compactMap { $0.arn.flatMap(ARN.init) }
        guard var pattern = arns.first else { return [] }
        pattern.resource = "secret:"
        let ids = arns.compactMap { $0.resource(after: "secret:")?.asShellWord }.joined(separator: " ")
        return ["for id in \(ids); do conclave secret delete \(pattern.description.asShellWord)$id\(options); done"]
    }

    private static func rollbacks(of entries: [ImportReport.Entry], options: String) -> [String] {
        entries.compactMap { entry -> String? in
            guard entry.result == .overwritten, let arn = entry.arn, let version = entry.replacedVersionID else {
                return nil
            }
            return "conclave secret rollback \(arn.asShellWord) --to=\(version.asShellWord)\(options)"
        }
    }
}
