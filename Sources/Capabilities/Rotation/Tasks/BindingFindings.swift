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
        // A rollback is not the advice, since it would lock applications out after a real move.
        let undo = rotation.versionWithBoundLogin.map {
            "undo it with 'conclave secret rollback \(arn) --to=\($0.rawValue.printable.asShellWord)'"
        }
        return Finding(
            RotationFindingCode.rotationLoginDiffers, subject: "\(arn)", owner: .secret(arn.account, arn: "\(arn)"),
            text: "The secret is not rotated, because its login has another \(difference.parts.labels) than the "
                + "rotation was set up with. If the change is right, confirm a new plan, which shows both logins. "
                + "Otherwise, \(undo ?? "put the former login back").",
            advice: "conclave secret rotate \(arn)", since: difference.since)
    }

    /// Reports those of the runners that may get a step of a shared login.
    func findings(forOutdatedRunners runners: [AccountID: [RunnerRegistry.Runner]]) throws -> [Finding] {
        guard !runners.isEmpty, try store.level() >= .v0_14 else { return [] }
        let functions = try store.withIndex(RotationFunctionGroup.self) { index, txn in
            try index.entries.keys.map(\.source).filter { source in
                guard source.region == store.scope.region, runners[source.key.account] != nil else { return false }
                let handler = try store.rotations.function(of: source, in: txn)?.content.handler
                return handler.flatMap(DatabaseFunctionKind.init)?.isShared == true
            }.map(\.key)
        }
        return runners.flatMap { account, runners in
            let names = Set(functions.filter { $0.account == account }.map(\.name))
            let affected = runners.filter { runner in
                guard let served = runner.functions, !runner.hasMoreFunctions else { return !names.isEmpty }
                return !names.isDisjoint(with: served)
            }
            return Set(affected.map(\.name)).sorted().map { name in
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
