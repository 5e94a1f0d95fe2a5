internal import CommandLine
internal import Operator
internal import Rotation
internal import Secrets
internal import State

extension AccountValues.Search {
    /// Reports the programs that are locked out, and those for which a due rotation waits. Whoever may describe the
    /// secret gets a count, and only operators get the hosts.
    func holdFindings(_ holds: ClusterHolds, at now: Timestamp) -> [Finding] {
        let isDue = dueAt.map { $0 <= now } == true
        guard let owner, isDue || use.heldVersions.values.joined().contains(where: { $0.age == .ended }) else {
            return []
        }
        var all = use
        all.addHolders(from: holds)
        var counted = all
        counted.keepHolders { $0.arn == owner.description || use.hasPassedCheck && !$0.isGuessable }
        let name = owner.name.rawValue
        return [true, false].flatMap { isLockout -> [Finding] in
            func holders(in use: LoginUse) -> [LoginHolder] {
                // Until the new password has worked, the one before it may be what the database accepts.
                isLockout
                    ? use.holders.filter { use.hasPassedCheck && $0.has(.ended) }
                    : isDue ? use.dependants(for: use.purpose).holders : []
            }
            func finding(_ code: any FindingCode, _ holders: [LoginHolder], namesHolders: Bool) -> Finding? {
                guard !holders.isEmpty else { return nil }
                let programs = namesHolders ? holders.summary : holders.processCount.counted("running program")
                let remedy =
                    use.ending == .current
                    ? "Run each under 'conclave run --restart' without jitter, and give an agent a reload signal or command. "
                        + "A login in one secret, such as a URL, can instead alternate between two users: "
                        + "'conclave secret rotate \(name) --admin SECRET'."
                    : "Restart each. Under 'conclave run --restart', that happens by itself."
                return Finding(
                    code, subject: namesHolders ? "\(isLockout ? "ended login" : "login") of \(owner)" : "\(owner)",
                    owner: namesHolders ? .cluster : .secret(owner.account, arn: "\(owner)"),
                    text: isLockout
                        ? "A login of \(name) that no longer works is still held by \(programs)."
                        : "The rotation of \(name) waits, since it would end the login of \(programs). It then starts by itself.",
                    advice: (isLockout ? "Restart each." : remedy)
                        + (namesHolders ? "" : " To list them: conclave secret rotate \(name) --dry-run"),
                    // Such a program is restarting already.
                    gracePeriod: .seconds(holders.allSatisfy(\.hold.followsAtOnce) ? 15 : 0),
                    isConfidential: namesHolders)
            }
            return [
                finding(
                    isLockout ? RotationFindingCode.rotationLockout : CopyFindingCode.rotationHeld,
                    holders(in: counted),
                    namesHolders: false),
                finding(CopyFindingCode.loginHeld, holders(in: all), namesHolders: true),
            ].compactMap { $0 }
        }
    }
}
