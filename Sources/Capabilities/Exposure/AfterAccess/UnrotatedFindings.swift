internal import CommandLine
internal import LMDB
internal import Operator
internal import Rotation
internal import Secrets
internal import State

/// Groups the unrotated values as their findings are listed, oldest first.
struct UnrotatedGroup: RowGroup {
    let account: AccountID
    let isPartial: Bool
    let isReplaced: Bool
    let hasRequest: Bool

    static var table: TableDescription { .unrotatedValues }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        guard let row = try store.get(RowKey<UnrotatedValue>(stored: key), in: txn) else { return [:] }
        let group = Self(
            account: row.account, isPartial: row.isPartial, isReplaced: row.replacedAt != nil,
            hasRequest: !row.requestID.isEmpty)
        return [group: row.since]
    }
}

extension UnrotatedValue {
    static func findings(_ scope: FindingScope, in store: StateStore) throws -> [Finding] {
        try store.withIndex(UnrotatedGroup.self) { index, txn in
            var findings: [Finding] = []
            for (group, entries) in index.entries where !group.isReplaced && scope.includes(group.account) {
                for entry in entries.prefix(scope.listedMax) {
                    if let value = try store.get(RowKey<Self>(stored: entry.key), in: txn) {
                        // A damaged secret must not hide its finding.
                        let login = value.isPartial ? nil : try? store.exposure.login(value.arn, in: txn)
                        if let login, login.kind == .personal {
                            findings.append(value.finding(forPersonalLogin: login.record.name.rawValue))
                        } else {
                            findings.append(value.finding)
                        }
                    }
                }
                if entries.count > scope.listedMax, let last = findings.last {
                    findings.append(last.overflow(entries.count - scope.listedMax))
                }
            }
            // A request reports this itself.
            for (group, entries) in index.entries where group.isReplaced && !group.hasRequest {
                guard scope.includes(group.account) else { continue }
                let all = try entries.compactMap {
                    try store.get(RowKey<Self>(stored: $0.key), in: txn)?.sessionsFinding(in: store, txn)
                }
                findings += all.prefix(scope.listedMax)
                if all.count > scope.listedMax, let last = findings.last {
                    findings.append(last.overflow(all.count - scope.listedMax))
                }
            }
            return findings
        }
    }

    /// Returns nil if the rotation that replaced the value has shown the end of all sessions, or another has followed.
    private func sessionsFinding(in store: StateStore, _ txn: borrowing ReadTransaction) throws -> Finding? {
        guard let replacedAt, let login = try? store.exposure.login(arn, in: txn), login.kind == .personal,
            login.lastRotatedAt.map({ $0 <= replacedAt }) == true,
            let cause = try store.rotations.rotation(of: login.record.number, in: txn)?.remainingSessionsReason
        else { return nil }
        return Finding(
            ExposureFindingCode.sessionsMayRemain, subject: arn, owner: .secret(account, arn: arn),
            text: "\(person.asOneLine) has lost the right to this personal login, and its password is replaced. "
                + "Open sessions may remain: \(cause.asOneLine).",
            advice: "Fix that cause, or end the user's sessions on every server. Then run in the secret's primary "
                + "region: conclave secret rotate \(login.record.name.rawValue)",
            since: since, isConfidential: true)
    }

    private var origin: String { requestID.isEmpty ? "their right to read it" : "the access request \(requestID)" }

    private func finding(forPersonalLogin name: String) -> Finding {
        Finding(
            ExposureFindingCode.valueNotRotated, subject: arn, owner: .secret(account, arn: arn),
            text:
                "\(person.asOneLine) \(requestID.isEmpty ? "may" : "can") still use the database, although \(origin) has ended. "
                + "The personal login is not rotated because \(reason).",
            advice: "Fix that cause. Then run in the secret's primary region: conclave secret rotate \(name)",
            since: since, isConfidential: true)
    }

    private var finding: Finding {
        let exposure = "\(person.asOneLine) may know this value from \(origin), which has ended."
        return Finding(
            isPartial ? ExposureFindingCode.valuePartlyRotated : .valueNotRotated, subject: arn,
            owner: isSecret ? .secret(account, arn: arn) : .resource(account, arn: arn),
            text: exposure
                + (isPartial ? " Only a part of it has changed since." : " It is not rotated because \(reason)."),
            advice: isPartial
                ? "Change the rest too. If it is not confidential, move it to a secret or parameter of its own."
                : "Change the value at its source, and store the new one.",
            since: since, isConfidential: true)
    }
}
