internal import CommandLine
internal import Node
internal import Operator
internal import Rotation
internal import Secrets
internal import State
internal import Synchronization
internal import Telemetry

/// The codes of the findings about the copies and holders of rotating logins.
enum CopyFindingCode: String, FindingCode {
    case rotationHasCopies = "rotation-has-copies"
    case loginCopied = "login-copied"
    case rotationHeld = "rotation-held"

    static let topic = RotationFindingCode.topic

    var entry: FindingEntry {
        switch self {
        case .rotationHasCopies:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    Other values have [copies](docs/reference/rotation.md#copies) of this secret's login. A scheduled \
                    rotation waits while it would end one. A copy of an ended login no longer logs in.
                    """,
                fix: "`conclave secret rotate SECRET --dry-run` names the copies. Fix each as for `login-copied`.")
        case .loginCopied:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    Names one copy that `rotation-has-copies` counts. Only operators see it, since it tells that two \
                    values have the same password.
                    """,
                fix: """
                    Give the copy its own database user, or delete it and let its application read the rotating \
                    secret. If it is another login, run `conclave secret rotate SECRET --not-a-copy NAME`.
                    """)
        case .rotationHeld:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: false,
                meaning: """
                    A rotation is due, and waits for running programs that [hold the \
                    login](docs/reference/rotation.md#holders) which it would end.
                    """,
                fix: """
                    Restart the programs that the finding names. With one database \
                    user, run them under `conclave run --restart` without jitter, and give an agent a reload action. A \
                    login in one secret can instead alternate between two users, with `--admin`.
                    """)
        }
    }
}

extension LoginUseIndex {
    func findings(in scope: FindingScope) throws -> [Finding] {
        var findings: [Finding] = []
        let holds = recentHolds.withLock { $0 }
        for search in try recentSearches().sorted(by: { $0.owner?.name.rawValue ?? "" < $1.owner?.name.rawValue ?? "" })
        {
            guard let owner = search.owner, scope.includes(owner.account) else { continue }
            findings += search.holdFindings(holds, at: WallClock.now)
            // While rotation is off, only a copy that has stopped working matters.
            let copies = search.use.copies.filter {
                $0.isCertain && ($0.age == .ended || search.isEnabled && !($0.follows && $0.age == .current))
            }
            guard !copies.isEmpty else { continue }
            let dependants = Set(search.isEnabled ? search.use.dependants(for: .schedule).copies : [])
            findings += copies.map { Self.finding(for: $0, of: owner, blocks: dependants.contains($0)) }
            let counted = copies.filter { !$0.isGuessable }
            guard search.use.hasPassedCheck, !counted.isEmpty else { continue }
            findings.append(
                Self.finding(for: owner, counted, blocking: counted.count(where: dependants.contains)))
        }
        return Dictionary(grouping: findings) { [$0.code, $0.owner.account?.description] }.values.flatMap { findings in
            let rest = findings.dropFirst(scope.listedMax)
            return findings.prefix(scope.listedMax) + (rest.first.map { [$0.overflow(rest.count)] } ?? [])
        }
    }

    /// Names no copy, since whoever may describe the secret sees this.
    private static func finding(for owner: SecretARN, _ copies: [PasswordCopy], blocking: Int) -> Finding {
        let ended = copies.count { $0.age == .ended }
        let later = copies.count - ended - blocking
        let sentences = [
            (blocking, "No scheduled rotation starts, since it would end the login in"),
            (later, "A later rotation will wait, since the login is also in"),
            (ended, "A login that no longer works is still in"),
        ].filter { $0.0 > 0 }.map { "\($1) \($0.counted("other value"))." }
        let rotate = "conclave secret rotate \(owner.name.rawValue)"
        let (remedy, advice) =
            copies.allSatisfy(\.follows)
            ? ("Each is a follower that lacks the current login.", "Update the followers: \(rotate)")
            : (
                "Give each copy its own database user, or delete it and let its application read this secret. After a "
                    + "leak, 'conclave secret rotate --end-previous --force' ends the login at once.",
                "List the copies: \(rotate) --dry-run"
            )
        return Finding(
            CopyFindingCode.rotationHasCopies, subject: "\(owner)", owner: .secret(owner.account, arn: "\(owner)"),
            text: (sentences + [remedy]).joined(separator: " "), advice: advice)
    }

    private static func finding(for copy: PasswordCopy, of owner: SecretARN, blocks: Bool) -> Finding {
        let (name, place) = (owner.name.rawValue, copy.description.asOneLine)
        let problem =
            copy.age == .ended
            ? "\(place) has a former login of \(name), which no longer works."
            : "\(place) has the login of \(name), so \(blocks ? "no scheduled rotation starts" : "a later rotation will wait")."
        let advice =
            switch copy.obstacle {
            case .deniedFollower:
                "The rotation's role may not write it. Remove that Deny, or allow the role again. Then run: "
                    + "conclave secret rotate \(name)"
            case .unconfirmedMember:
                "No plan has confirmed that member. See what it needs: conclave secret rotate \(name) --dry-run"
            case nil where copy.follows || copy.canFollow && copy.age != .ended:
                "Let it rotate with that secret: conclave secret rotate \(name)"
            case nil:
                "Give it its own database user, or delete it and let its application read \(name). If it is another "
                    + "login: conclave secret rotate \(name) --not-a-copy \(place.asShellWord)"
            }
        return Finding(
            CopyFindingCode.loginCopied,
            subject: copy.arn + (copy.member.map { "#" + $0.asOneLine } ?? "") + " and " + name,
            text: problem, advice: advice, isConfidential: true)
    }
}
