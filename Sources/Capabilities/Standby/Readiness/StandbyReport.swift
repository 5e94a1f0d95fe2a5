package import CommandLine
package import Operator

/// What a takeover by a standby would lose now. `standby check`, the console and the plan of `promote` show it.
///
/// The regions report to each other within seconds of a change, and at least once a minute. The primary counts
/// uncovered names once a minute, and for each check that runs there.
package struct StandbyReport: Codable, Sendable {
    /// A finding of either region. ``RegionFacts`` stores and sends this form.
    package struct Item: Codable, Equatable, Sendable {
        /// The region in which to follow the advice.
        package var region: String
        package var code: String
        var severity: Finding.Severity
        package var subject: String
        package var text: String
        package var advice: String
        /// The ARN that a caller must be allowed to describe in order to see the item.
        package var resource: String?
    }

    package var primary: String
    var standby: String
    /// Whether both regions have reported, and there is nothing but advice.
    package var isReady: Bool
    /// True if nothing is replicated in this direction, while something is in the other, as after a switch-over.
    package var isUnused: Bool?
    /// The one of the two that did not answer this query, and when it last reported; nil if it never has.
    var remoteRegion: String
    package var asOf: String?
    /// The changes that the standby has not confirmed, and the age of the oldest. Nil if the primary has not reported.
    var pendingChanges: Int?
    var lagSeconds: Int?
    /// Ordered from most to least severe.
    package var items: [Item]
    /// The ``StandbyWarning``s, which do not count for ``isReady``.
    package var warnings: [Item]
    /// The findings that are too many to list, or that the caller may not see.
    package var omittedCount: Int
    var neverMoves = [
        "Sessions: people sign in again, and programs assume their roles again.",
        "Ciphertexts of KMS keys: only the region that encrypted them can decrypt them.",
        "ARNs of KMS keys and functions: only their own region answers for them.",
        "The audit trail: each region has its own.",
        "Versions of a secret that have no label.",
    ]

    package var text: ColouredText {
        let verdict: ColouredText = isReady ? "\("ready", .good)" : "\("not ready", .warning)"
        let caveat = warnings.isEmpty ? "" : "A takeover may affect some clients; see the warnings below.\n"
        let gaps = Set(items.filter { $0.severity != .advice }.map(\.code.asOneLine)).sorted()
        let cause = gaps.isEmpty ? "" : "To make it ready, fix: \(gaps.joined(separator: ", ")).\n"
        return "Region \(standby) is \(verdict) to take over from \(primary).\n\(cause)\(caveat)\(details)"
    }

    package var details: ColouredText {
        var text: ColouredText = ""
        if let asOf { text += "Region \(remoteRegion) last reported at \(String(asOf.prefix(19)))Z.\n" }
        if let pendingChanges, let lagSeconds {
            let time = remoteRegion == primary ? " at that time" : ""
            let age = pendingChanges == 0 ? "" : ", the oldest for \(lagSeconds) s"
            text += "Changes waiting for \(standby)\(time): \(pendingChanges)\(age).\n"
        }
        let findings = (items + warnings).map {
            Finding(existingCode: $0.code, severity: $0.severity, subject: $0.subject, text: $0.text, advice: $0.advice)
        }
        for block in FindingBlock.blocks(of: findings, catalog: FindingCatalog(StandbyGap.allCases)) {
            text += "\n"
            text += block.text
        }
        if omittedCount > 0 {
            text += "\nFindings that are not listed: \(String(omittedCount)). Run 'conclave status' in each region.\n"
        }
        text += "\nWhat never moves to another region:\n\(neverMoves.map { "    \($0.asOneLine)\n" }.joined())"
        return text
    }

    /// Replaces the `DIRECTORY` placeholder in the advice for this region, so that its commands can be pasted.
    package mutating func fillIn(dataDirectory: String) {
        func filled(_ item: Item) -> Item {
            var item = item
            item.advice = DataDirectory(path: dataDirectory).fillingIn(item.advice)
            return item
        }
        items = items.map(filled)
        warnings = warnings.map(filled)
    }
}

extension StandbyReport.Item {
    package init(_ finding: Finding, in region: String) {
        self.init(
            region: region, code: finding.code, severity: finding.severity, subject: finding.subject,
            text: finding.text,
            advice: finding.advice)
        switch finding.owner {
        case .secret(_, let arn), .resource(_, let arn): resource = arn
        case .cluster, .account: break
        }
    }

    /// Names the region in advice for another one, and keeps the local directory and connection out of its commands.
    func seen(from localRegion: String) -> Self {
        guard region != localRegion else { return self }
        var item = self
        item.advice =
            "In \(region): "
            + AWSCommand.selecting(.otherRegion, in: advice)
            .replacing("--data-dir DIRECTORY", with: "--data-dir ITS_DIRECTORY")
        return item
    }
}
