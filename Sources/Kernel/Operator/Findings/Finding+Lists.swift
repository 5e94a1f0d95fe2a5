internal import Encodings
internal import State

extension Finding {
    /// Reports with equal identities are the same finding.
    struct Identity: Hashable {
        let code: String
        let subject: String
        let owner: Owner
        /// Set only for an overflow finding, since each severity has its own.
        let overflowSeverity: Severity?
    }

    /// Maximum findings of one code listed across all accounts, so that a node's list stays short. Each account still
    /// gets its count.
    static let listedTotalMax = 200

    var identity: Identity {
        Identity(code: code, subject: subject, owner: owner, overflowSeverity: isOverflow ? severity : nil)
    }
}

/// Groups the findings that one overflow finding may count.
private struct OverflowGroup: Hashable {
    let code: String
    let severity: Finding.Severity
    let account: AccountID?
}

extension [Finding] {
    /// The findings without duplicates, most severe first. Of duplicates, the most severe is kept, with the earliest
    /// start time.
    var merged: [Finding] {
        var findings: [Finding] = []
        var indexes: [Finding.Identity: Int] = [:]
        for report in self {
            guard let index = indexes[report.identity] else {
                indexes[report.identity] = findings.count
                findings.append(report)
                continue
            }
            let since = [findings[index].since, report.since].compactMap { $0 }.min()
            if report.severity < findings[index].severity { findings[index] = report }
            findings[index].since = since
        }
        // The sort is stable, so the findings of one code keep the order of their capability.
        return findings.sorted {
            ($0.severity, $0.code, $0.isOverflow ? 1 : 0) < ($1.severity, $1.code, $1.isOverflow ? 1 : 0)
        }
    }

    /// The first findings of each code and account, plus an overflow finding that counts the omitted ones.
    var truncated: [Finding] {
        var listedFindings: [Finding] = []
        var (countByGroup, countByCode): ([OverflowGroup: Int], [String: Int]) = ([:], [:])
        var overflowIndexes: [OverflowGroup: Int] = [:]
        for finding in self {
            let group = OverflowGroup(code: finding.code, severity: finding.severity, account: finding.owner.account)
            let hasRoom = countByCode[group.code, default: 0] < Finding.listedTotalMax
            if hasRoom, !finding.isOverflow, countByGroup[group, default: 0] < Finding.listedMax {
                countByGroup[group, default: 0] += 1
                countByCode[group.code, default: 0] += 1
                listedFindings.append(finding)
                continue
            }
            if let index = overflowIndexes[group] {
                listedFindings[index] = listedFindings[index].overflow(listedFindings[index].count + finding.count)
            } else {
                overflowIndexes[group] = listedFindings.count
                listedFindings.append(finding.overflow(finding.count))
            }
        }
        return listedFindings
    }
}

/// Nodes, commands and the API all use this JSON form.
extension Finding: Codable {
    private struct JSONForm: Codable {
        let code: String
        let severity: Severity
        let subject: String
        let since: String?
        let expires: String?
        let text: String
        let advice: String
        let account: String?
        let secret: String?
        let resource: String?
        /// Present only in an overflow finding.
        let count: Int?
    }

    package func encode(to encoder: any Encoder) throws {
        let secret: String? = if case .secret(_, let arn) = owner { arn } else { nil }
        let resource: String? = if case .resource(_, let arn) = owner { arn } else { nil }
        func formatted(_ time: Timestamp) -> String { UTCTime(millisecondsSince1970: time.millisecondsSince1970).text }
        try JSONForm(
            code: code, severity: severity, subject: subject, since: since.map(formatted),
            expires: expires.map(formatted),
            text: text, advice: advice, account: owner.account?.description, secret: secret, resource: resource,
            count: isOverflow ? count : nil
        ).encode(to: encoder)
    }

    package init(from decoder: any Decoder) throws {
        let members = try JSONForm(from: decoder)
        let account = members.account.flatMap { AccountID($0) }
        let owner = account.map { account in
            members.secret.map { Owner.secret(account, arn: $0) } ?? members.resource.map {
                .resource(account, arn: $0)
            } ?? .account(account)
        }
        func time(_ text: String) throws -> Timestamp {
            guard let parsed = UTCTime(rfc3339: text) else {
                throw DecodingError.dataCorrupted(
                    DecodingError.Context(codingPath: decoder.codingPath, debugDescription: "a time is not RFC 3339"))
            }
            return Timestamp(millisecondsSince1970: parsed.millisecondsSince1970)
        }
        // A client chooses the expiry time, so a value that cannot be parsed must not make a node's findings
        // unreadable.
        let expires = members.expires.flatMap { try? time($0) }
        self.init(
            existingCode: members.code, severity: members.severity, subject: members.subject, owner: owner ?? .cluster,
            text: members.text,
            advice: members.advice,
            since: try members.since.map(time), expires: expires)
        count = members.count ?? 1
        isOverflow = members.count != nil
    }
}
