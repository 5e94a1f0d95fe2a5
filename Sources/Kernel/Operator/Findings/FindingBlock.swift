package import CommandLine
internal import Encodings
internal import State

/// Findings that text shows as one: those with the same fix, or those of one ``FindingEntry/family`` and subject.
///
/// Each keeps its own heading line, so that a search for its code finds it.
package struct FindingBlock {
    private var findings: [Finding]

    /// Groups findings that are ordered from most to least severe, and keeps that order among the blocks.
    package static func blocks(of findings: [Finding], catalog: FindingCatalog) -> [FindingBlock] {
        var blocks: [FindingBlock] = []
        for finding in findings {
            if let index = blocks.firstIndex(where: { $0.admits(finding, catalog) }) {
                blocks[index].insert(finding)
            } else {
                blocks.append(FindingBlock(findings: [finding]))
            }
        }
        return blocks
    }

    private func admits(_ finding: Finding, _ catalog: FindingCatalog) -> Bool {
        let first = findings[0]
        // The text of an overflow finding does not say what it counts.
        guard !finding.isOverflow, !first.isOverflow else { return false }
        if let family = catalog.family(of: finding), family == catalog.family(of: first) {
            return finding.subject == first.subject
        }
        // With two texts of one code, the reader could not tell which subject each is about.
        return finding.advice == first.advice
            && !findings.contains { $0.code == finding.code && $0.text != finding.text }
    }

    /// Puts a finding about the cluster's own state, such as `cluster-is-copy`, before its consequences.
    private mutating func insert(_ finding: Finding) {
        let isCause = ClusterFindingCode(rawValue: finding.code) != nil && finding.severity == findings[0].severity
        let index = isCause ? findings.firstIndex { ClusterFindingCode(rawValue: $0.code) == nil } : nil
        findings.insert(finding, at: index ?? findings.endIndex)
    }

    /// The headings, and then each distinct text. A fix follows the last text that it is for.
    package var text: ColouredText {
        var text: ColouredText = ""
        for finding in findings { text += finding.heading }
        for (index, finding) in findings.enumerated() {
            if !findings[..<index].contains(where: { $0.text == finding.text }) {
                text += "\(LineWrapping.wrap(finding.text.asOneLine, after: "    "))\n"
            }
            if findings.dropFirst(index + 1).first?.advice != finding.advice {
                text += "\(LineWrapping.wrap(finding.advice.asOneLine, after: "    Fix: "))\n"
            }
        }
        return text
    }
}

extension Finding {
    fileprivate var heading: ColouredText {
        let start = since.map {
            ", since " + UTCTime(millisecondsSince1970: $0.millisecondsSince1970).text.prefix(19) + "Z"
        }
        return "\(severity.rawValue, severity.colour) \(code.asOneLine): \(subject.asOneLine)\(start ?? "")\n"
    }
}

extension Finding.Severity {
    var colour: ColouredText.Colour? {
        switch self {
        case .critical: .bad
        case .warning: .warning
        case .advice: nil
        }
    }
}
