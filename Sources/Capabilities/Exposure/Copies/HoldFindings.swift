internal import CommandLine
internal import Operator
internal import Rotation
internal import Secrets
internal import State

extension AccountValues.Search {
    /// Returns the use without the holders that could confirm a guessed password.
    func toldUse(with holds: ClusterHolds) -> LoginUse {
        var told = use
        told.addHolders(from: holds)
        told.keepHolders { $0.arn == owner?.description || use.hasPassedCheck && !$0.isGuessable }
        return told
    }

    func awaitedHolders(in use: LoginUse, at now: Timestamp) -> [LoginHolder] {
        dueAt.map { $0 <= now } == true ? use.dependants(for: use.purpose).holders : []
    }

    /// Reports the programs that are locked out, and those for which a scheduled rotation waits; `old-login-works`
    /// names those for which an ending waits. If no holder may be told, only operators see the finding.
    func holdFindings(_ holds: ClusterHolds, at now: Timestamp) -> [Finding] {
        let isDue = dueAt.map { $0 <= now } == true
        guard let owner, isDue || use.heldVersions.values.joined().contains(where: { $0.age == .ended }) else {
            return []
        }
        var all = use
        all.addHolders(from: holds)
        let (told, name) = (toldUse(with: holds), owner.name.rawValue)
        let remedy =
            use.ending == .current
            ? "Run each under 'conclave run --restart' without jitter, and give an agent a reload signal or command. "
                + "A login in one secret, such as a URL, can instead alternate between two users: "
                + "'conclave secret rotate \(name) --admin SECRET'."
            : "Restart each. Under 'conclave run --restart', that happens by itself."
        return [true, false].compactMap { isLockout -> Finding? in
            func holders(in use: LoginUse) -> [LoginHolder] {
                // Until the new password has worked, the one before it may be what the database accepts.
                isLockout
                    ? use.holders.filter { use.hasPassedCheck && $0.has(.ended) } : awaitedHolders(in: use, at: now)
            }
            let isTold = !holders(in: told).isEmpty
            let named = holders(in: isTold ? told : all)
            guard !named.isEmpty, isLockout || !isTold || use.purpose == .schedule else { return nil }
            let code: any FindingCode = isLockout ? RotationFindingCode.rotationLockout : CopyFindingCode.rotationHeld
            return Finding(
                code, subject: isTold ? "\(owner)" : "login of \(owner)",
                owner: isTold ? .secret(owner.account, arn: "\(owner)") : .cluster,
                text: isLockout
                    ? "A login of \(name) that no longer works is still held by \(named.summary)."
                    : "The rotation of \(name) waits, since it would end the login of \(named.summary). It then starts by itself.",
                advice: (isLockout ? "Restart each." : remedy)
                    + " To list them: conclave secret rotate \(name) --dry-run",
                // Such a program is restarting already.
                gracePeriod: .seconds(named.allSatisfy(\.hold.followsAtOnce) ? 15 : 0), isConfidential: !isTold)
        }
    }
}
