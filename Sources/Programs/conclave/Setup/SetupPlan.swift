internal import CommandLine
internal import Crypto
internal import Glibc
internal import SecretReader

/// The steps that a machine still needs. A dry run prints the same list that a real run performs.
struct SetupPlan {
    private var steps: [(summary: String, perform: () async throws -> Void)] = []

    var isEmpty: Bool { steps.isEmpty }

    mutating func add(_ summary: String, _ perform: @escaping () async throws -> Void) {
        steps.append((summary, perform))
    }

    /// Adds a step that creates a file, unless it has this content already. Refuses to replace other content.
    mutating func addFile(
        _ content: SecretBytes, at path: String, mode: mode_t = 0o644, group: gid_t = 0, summary: String
    ) throws {
        guard try PackageFiles.regularFileStatus(path) != nil else {
            return add(summary) { try PackageFiles.write(content, to: path, mode: mode, group: group) }
        }
        let existing = try ValueInput.read(file: path)
        guard SHA256.hash(existing.bytes) == SHA256.hash(content.bytes) else {
            throw CommandFailure("'\(path)' exists with other content; move it away, and run this again")
        }
    }

    func show(_ format: OutputFormat) {
        let summaries = steps.map { $0.summary }
        guard format == .text else { return FileHandles.print(JSONText.line(["steps": summaries])) }
        let heading = steps.isEmpty ? "Nothing to change.\n" : "Without --dry-run, setup takes these steps:\n"
        FileHandles.print(heading + zip(1..., summaries).map { "\($0). \($1)\n" }.joined())
    }

    func perform() async throws {
        if steps.isEmpty { FileHandles.printToStandardError("Nothing to change.") }
        for (number, step) in zip(1..., steps) {
            FileHandles.printToStandardError("[\(number)/\(steps.count)] \(step.summary)")
            do { try await step.perform() } catch {
                throw CommandFailure("\(error)\nOnce that is fixed, run setup again to continue.")
            }
        }
    }
}
