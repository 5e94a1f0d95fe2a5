internal import CommandLine

/// The result for each secret or parameter. Contains names and reasons, never values.
struct ImportReport: Encodable {
    enum Result: String, Encodable, CaseIterable {
        /// `completed`: the secret or parameter existed, and only missing versions or labels were added.
        case created, completed, overwritten, equal, different, refused

        /// Whether the cluster now matches the source.
        var isInSync: Bool { self != .different && self != .refused }
    }

    struct Entry: Encodable {
        let name: String
        let result: Result
        var reason: String?
    }

    private enum CodingKeys: CodingKey { case dryRun, secrets, parameters, run }

    let dryRun: Bool
    /// Whether the entries are parameters rather than secrets.
    let isOfParameters: Bool
    var entries: [Entry] = []
    var runAdvice: RunAdvice?

    func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(dryRun, forKey: .dryRun)
        try container.encode(entries, forKey: isOfParameters ? .parameters : .secrets)
        try container.encodeIfPresent(runAdvice, forKey: .run)
    }

    var isInSync: Bool { entries.allSatisfy(\.result.isInSync) }

    var text: String {
        let lines = entries.map { entry in
            entry.result.rawValue.padded(to: 12) + (entry.name + (entry.reason.map { ": " + $0 } ?? "")).asOneLine
                + "\n"
        }
        let counts = Result.allCases.compactMap { result in
            let count = entries.count(where: { $0.result == result })
            return count == 0 ? nil : "\(count) \(result.rawValue)"
        }
        let summary = counts.isEmpty ? "There is nothing to import." : counts.joined(separator: ", ") + "."
        return lines.joined() + (dryRun ? "Dry run, nothing is written. It would be: " : "") + summary + "\n"
            + (runAdvice?.text ?? "")
    }
}

extension String {
    fileprivate func padded(to width: Int) -> String { self + String(repeating: " ", count: max(0, width - count)) }
}
