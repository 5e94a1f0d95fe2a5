package import AWSClient
internal import CommandLine

/// The result of an import or a copy for each secret or parameter. Contains names and reasons, never values.
package struct ImportReport: Encodable {
    package enum Result: String, Encodable, CaseIterable {
        /// `completed`: the secret or parameter existed, and only missing versions or labels were added.
        case created, completed, overwritten, equal, different, refused

        /// Whether the cluster now matches the source.
        var isInSync: Bool { self != .different && self != .refused }

        /// The verb of the write that this result stands for; nil if nothing is written.
        package var verb: String? {
            switch self {
            case .created: "create"
            case .completed: "complete"
            case .overwritten: "overwrite"
            case .equal, .different, .refused: nil
            }
        }
    }

    package struct Entry: Encodable {
        private enum CodingKeys: CodingKey { case name, result, reason, skipped }

        let name: String
        package let result: Result
        package var reason: String?
        /// What the source has and the copy lacks, such as "its resource policy".
        package var skipped: [String]?
        /// Whether the secret is different, and `--overwrite` would not replace it either.
        var isKeptForRotation = false
        /// Whether the secret is different, and `--overwrite` would replace it only with `--force`.
        var overwriteNeedsForce = false

        package init(name: String, result: Result, reason: String? = nil, skipped: [String] = []) {
            self.name = name
            self.result = result
            self.reason = reason
            self.skipped = skipped.isEmpty ? nil : skipped
        }
    }

    private enum CodingKeys: CodingKey { case dryRun, secrets, parameters, run }

    private let dryRun: Bool
    /// Whether the entries are parameters rather than secrets.
    private let isOfParameters: Bool
    package var entries: [Entry] = []
    var runAdvice: RunAdvice?

    package init(dryRun: Bool, isOfParameters: Bool = false) {
        self.dryRun = dryRun
        self.isOfParameters = isOfParameters
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(dryRun, forKey: .dryRun)
        try container.encode(entries, forKey: isOfParameters ? .parameters : .secrets)
        try container.encodeIfPresent(runAdvice, forKey: .run)
    }

    var isInSync: Bool { entries.allSatisfy(\.result.isInSync) }

    var lines: String { entries.map { line(for: $0, skippedPrefix: "not copied: ") }.joined() }

    /// Explains the entries for which access is denied, once for all that have the same cause.
    package func denialText(source: APIClient, target: APIClient) async -> String {
        let denials = entries.compactMap { $0.reason.flatMap(AccessDenial.init) }
        let summaries =
            await source.summaries(of: denials.filter { !$0.isForTarget })
            + target.summaries(of: denials.filter(\.isForTarget))
        return LineWrapping.wrap(summaries.map { $0 + "\n" }.joined())
    }

    /// - Parameter skippedPrefix: The words before the list of what the copy lacks.
    package func line(for entry: Entry, skippedPrefix: String) -> String {
        let result = (dryRun ? entry.result.verb.map { "would " + $0 } : nil) ?? entry.result.rawValue
        let reason = entry.reason.map { AccessDenial($0) == nil ? $0 : "access denied" }
        let notes = [reason, entry.skipped.map { skippedPrefix + $0.joined(separator: ", ") }].compactMap { $0 }
        let text = entry.name + (notes.isEmpty ? "" : ": " + notes.joined(separator: "; "))
        return LineWrapping.wrap(text.asOneLine, after: result.padded(to: dryRun ? 16 : 12)) + "\n"
    }

    package var summary: String {
        let counts = Result.allCases.compactMap { result in
            let count = entries.count(where: { $0.result == result })
            let label = (dryRun ? result.verb.map { "to " + $0 } : nil) ?? result.rawValue
            return count == 0 ? nil : "\(count) \(label)"
        }
        guard !counts.isEmpty else { return "There is nothing to import.\n" }
        return (dryRun ? "Dry run, nothing is written: " : "") + counts.joined(separator: ", ") + ".\n"
    }
}

extension String {
    package func padded(to width: Int) -> String { self + String(repeating: " ", count: max(0, width - count)) }
}
