internal import LMDB
internal import Operator
internal import Secrets
internal import State

/// Reports personal logins that no schedule rotates. Only the schedule ends an access whose approval the cluster has
/// forgotten, as after a restore or the loss of a region.
struct UnscheduledLoginFindings: Sendable {
    let store: StateStore
    let names: SecretNameScanner

    func findings(in scope: FindingScope) throws -> [Finding] {
        var findings: [Finding] = []
        for (account, numbers) in try unscheduledSecrets(in: scope) {
            let arns = try names.arns(of: numbers, in: account)
            findings += scope.listing(
                try numbers.compactMap { arns[$0] }.filter(names.isLivePrimary), finding: Self.finding)
        }
        return findings
    }

    private func unscheduledSecrets(in scope: FindingScope) throws -> [AccountID: [UInt64]] {
        try store.withIndex(UnscheduledGroup.self) { index, txn in
            var numbers: [AccountID: [UInt64]] = [:]
            for (group, entries) in index.entries where scope.includes(group.source.key.account) {
                guard try store.rotations.loginKind(rotatedBy: group.source, in: txn) == .personal else { continue }
                numbers[group.source.key.account, default: []] += entries.compactMap {
                    StateKeys.number(decoding: $0.key.span.bytes)
                }
            }
            return numbers
        }
    }

    private static func finding(for arn: SecretARN) -> Finding {
        Finding(
            RotationFindingCode.personalLoginUnscheduled, subject: "\(arn)", owner: .secret(arn.account, arn: "\(arn)"),
            text: "The personal login is not rotated on a schedule, so its password and its sessions may never end.",
            advice: "conclave secret rotate \(arn) --every 1d")
    }
}

/// Indexes this region's rotations that are off or have no schedule, by their function. Entries have no meaningful
/// timestamp.
private struct UnscheduledGroup: RowGroup {
    let source: RegionalFunctionKey

    static var table: TableDescription { .rotations }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        let rotation = try store.decode(SecretRotation.self, stored: value, at: key.span.bytes)
        guard rotation.window == nil, rotation.dormancy == nil, let source = rotation.functionSource,
            source.region == store.scope.region
        else { return [:] }
        return [Self(source: source): Timestamp(millisecondsSince1970: 0)]
    }
}
