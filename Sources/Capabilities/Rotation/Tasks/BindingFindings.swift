internal import CommandLine
internal import LMDB
internal import Operator
internal import RotationClient
internal import Secrets
internal import State

/// Reports values that hold another login than the bound one, and runners that would not notice that.
struct BindingFindings: Sendable {
    let store: StateStore

    func findings(in scope: FindingScope) throws -> [Finding] {
        try store.withIndex(RotationGroup.self) { index, txn in
            var findings: [Finding] = []
            for (group, entries) in index.entries where group.kind == .loginDiffers && scope.includes(group.account) {
                let listed = try entries.prefix(scope.listedMax).compactMap { entry in
                    try store.rotations.rotationWithARN(row: entry.key, of: group.account, in: txn).flatMap(finding)
                }
                findings += listed
                if entries.count > listed.count, let last = listed.last {
                    findings.append(last.overflow(entries.count - listed.count))
                }
            }
            return findings
        }
    }

    private func finding(for rotation: SecretRotation, _ arn: SecretARN) -> Finding? {
        guard let difference = rotation.loginDifference else { return nil }
        let plan = "conclave secret rotate \(arn)"
        let (choice, advice) =
            if let version = rotation.versionWithBoundLogin?.rawValue.printable.asShellWord {
                (
                    "Undo the write. If the change is right, confirm a new plan with 'conclave secret rotate' instead.",
                    "conclave secret rollback \(arn) --to=\(version)"
                )
            } else {
                ("Put the former login back, or confirm a new plan, which shows both logins.", plan)
            }
        return Finding(
            RotationFindingCode.rotationLoginDiffers, subject: "\(arn)", owner: .secret(arn.account, arn: "\(arn)"),
            text: "The secret is not rotated, because its login has another \(difference.parts.labels) than the "
                + "rotation was set up with. \(choice)",
            advice: advice, since: difference.since)
    }

    /// - Parameter runners: The names of each account's runners that compare no logins.
    func findings(forOutdatedRunners runners: [AccountID: [String]]) throws -> [Finding] {
        guard !runners.isEmpty, try store.level() >= .v0_14 else { return [] }
        let rotatingAccounts = try store.withIndex(RotationGroup.self) { index, _ in
            Set(index.entries.keys.filter { $0.kind == .scheduled || $0.kind == .unscheduled }.map(\.account))
        }
        return runners.filter { rotatingAccounts.contains($0.key) }.flatMap { account, names in
            names.map { name in
                Finding(
                    RotationFindingCode.rotationRunnerOutdated, subject: "runner '\(name)' of account \(account)",
                    owner: .account(account),
                    text: "The runner is of release 0.13.0, so it rotates whichever server and user a secret names, "
                        + "and not only the login that was set up.",
                    advice: "Upgrade the runner to this release, and restart it.")
            }
        }
    }
}
