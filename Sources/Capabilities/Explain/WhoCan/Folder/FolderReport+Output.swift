internal import Audit
internal import CommandLine

extension FolderReport {
    private static let namesShownMax = 3

    var period: String { PeriodOptions.text(since: since, until: until) }

    var text: String {
        let readerRows = readers.map {
            [
                $0.reader.principal, $0.reader.type.rawValue, $0.reader.read.rawValue, summary(of: $0.resources),
                $0.reasons,
            ]
        }
        let peopleRows =
            teams.flatMap { team in
                team.people.isEmpty
                    ? [[team.team, "(nobody seen)", "-"]] : team.people.map { [team.team, $0.person, $0.lastSignIn] }
            } + peopleWithUnknownTeams.map { ["(unknown)", $0.person, $0.lastSignIn] }
        let changeRows = changes.map {
            [$0.time, $0.action, $0.principal ?? "-", $0.summary.isEmpty ? "-" : $0.summary, $0.by]
        }
        var parts = [
            "Who can read now:\n" + TextTable.text(["PRINCIPAL", "TYPE", "READ", "SECRETS", "WHY"], readerRows)
                + notes.map { LineWrapping.wrap($0.asOneLine) + "\n" }.joined()
        ]
        if !peopleRows.isEmpty {
            parts.append(
                "People seen in these teams since \(since):\n"
                    + TextTable.text(["TEAM", "PERSON", "LAST SIGN-IN"], peopleRows))
        }
        if !changeRows.isEmpty {
            parts.append(
                "Changes \(period):\n" + TextTable.text(["TIME", "ACTION", "PRINCIPAL", "WHAT", "BY"], changeRows))
        } else if isComplete {
            parts.append("No change of a grant is on record \(period).\n")
        } else {
            parts.append("Changes \(period) are unknown, since this report may be incomplete.\n")
        }
        return parts.joined(separator: "\n")
    }

    /// One table. Its first column tells the kinds of rows apart.
    var csv: String {
        let headers = ["row", "account", "name", "principal", "type", "access", "person", "time", "by", "details"]
        func row(_ cells: [String: String?]) -> [String] { headers.map { (cells[$0] ?? nil) ?? "" } }
        func memberRow(_ member: TeamMembers.Member, of team: String?) -> [String] {
            row([
                "row": "member", "principal": team, "type": "team", "person": member.person, "time": member.lastSignIn,
                "details": team == nil ? "teams unknown" : nil,
            ])
        }
        var rows: [[String]] = []
        for entry in readers {
            let reader = entry.reader
            let reasons = entry.reasons
            rows += entry.resources.map {
                row([
                    "row": "reader", "account": reader.account, "name": ValueSelection.name(of: $0),
                    "principal": reader.principal, "type": reader.type.rawValue, "access": reader.read.rawValue,
                    "details": reasons,
                ])
            }
        }
        for team in teams { rows += team.people.map { memberRow($0, of: team.team) } }
        rows += peopleWithUnknownTeams.map { memberRow($0, of: nil) }
        for change in changes {
            rows.append(
                row([
                    "row": "change", "account": change.account, "name": change.pattern, "principal": change.principal,
                    "type": change.action, "access": change.right, "time": change.time, "by": change.by,
                    "details": change.detailsText,
                ]))
        }
        func noteRow(_ text: String) -> [String] { row(["row": "note", "details": text]) }
        return CSVTable.report(
            headers, rows + notes.map(noteRow), incompleteReasons: incompleteReasons, noteRow: noteRow)
    }

    private func summary(of arns: [String]) -> String {
        guard arns.count < resources.count else { return "all \(arns.count)" }
        let names = arns.prefix(Self.namesShownMax).compactMap(ValueSelection.name).joined(separator: ", ")
        return arns.count > Self.namesShownMax ? "\(names) and \(arns.count - Self.namesShownMax) more" : names
    }
}

extension FolderReport.Reader {
    fileprivate var reasons: String {
        var parts = reader.type == .root ? ["the root of the account"] : reader.by
        parts += reader.onlyIf.map { "only if \($0)" }
        for trusted in reader.assumedBy ?? [] {
            let conditions = trusted.onlyIf.isEmpty ? "" : " if " + trusted.onlyIf.joined(separator: " and ")
            parts.append("assumed by \(trusted.principal)\(conditions)")
        }
        if reader.assumedByIsTruncated == true { parts.append("others may assume it too") }
        parts += (reader.teams ?? []).map { "the team \($0) signs in to it" }
        return parts.joined(separator: "; ")
    }
}

extension AccessChange {
    fileprivate var detailsText: String {
        ((pattern == nil ? policyName.map { ["policy \($0)"] } ?? [] : []) + details).joined(separator: ", ")
    }

    fileprivate var summary: String {
        [[right, pattern].compactMap(\.self).joined(separator: " "), detailsText].filter { !$0.isEmpty }
            .joined(separator: ", ")
    }
}
