internal import AWSClient
internal import CommandLine
internal import JSON
internal import RotationClient
internal import State

/// The status of a secret's rotation, as `conclave rotation` prints it.
struct RotationView: Encodable {
    /// The name of a ``RotationEvent/Kind``, which may be one that only the node's release knows.
    struct EventKind: RawRepresentable, Encodable, Equatable {
        let rawValue: String

        static let stepDone = Self(rawValue: "stepDone")
        static let stepFailed = Self(rawValue: "stepFailed")
        static let succeeded = Self(rawValue: "succeeded")
        static let testStarted = Self(rawValue: "testStarted")
        static let testSucceeded = Self(rawValue: "testSucceeded")
        static let testFailed = Self(rawValue: "testFailed")

        var isStep: Bool { rawValue.hasPrefix("step") }
        var isTest: Bool { rawValue.hasPrefix("test") }
        var isFailure: Bool { rawValue.hasSuffix("Failed") }
    }

    struct Event: Encodable {
        let time: String
        let kind: EventKind
        let step: String
        let versionId: String
        let detail: String

        var isTestEvent: Bool { kind.isTest }

        var summary: String {
            let headline =
                switch kind {
                case .stepDone: "\(step) done"
                case .stepFailed: "\(step) failed"
                case .testStarted, .testSucceeded, .testFailed:
                    "test " + kind.rawValue.dropFirst("test".count).lowercased()
                default: "rotation \(kind.rawValue)"
                }
            return detail.isEmpty ? headline : "\(headline): \(detail)"
        }
    }

    struct Binding: Encodable {
        let engine: String
        let server: String
        let user: String
        let tls: String?
        let administrator: String?

        init(_ login: BoundLogin) {
            (engine, server, user) = (login.engine.rawValue, login.server.description, login.user)
            (tls, administrator) = (login.tls?.rawValue, login.administrator)
        }

        var summary: String {
            [
                "\(engine) at \(server)", "user \(user)", tls.map { "TLS \($0)" },
                administrator.map { "administrator \($0)" },
            ]
            .compactMap { $0?.asOneLine }.joined(separator: ", ")
        }
    }

    let name: String
    let state: RotationReport.State
    let function: String?
    let schedule: String?
    let lastRotated: String?
    /// When a check or a rotation last logged in; nil unless the secret is a shared login.
    let lastLogin: String?
    let nextTry: String?
    let versionId: String?
    let step: String?
    let failures: Int
    let runner: String?
    let lastError: String?
    let events: [Event]
    /// Nil unless all rotations are paused after a restore.
    let clusterPaused: Bool?
    /// Why they are paused, and the fix.
    let clusterPauseNotice: String?
    /// Nil unless a check is pending or running alongside a failed rotation.
    let checking: Bool?
    /// `refused` or `unchecked`; nil unless a restore or a promotion has put the login in doubt.
    let login: String?
    /// `pending` or `failed`; nil unless the current value was written by hand, and its check has no verdict.
    let loginCheck: String?
    /// Nil unless a takeover has disabled the rotation, and nobody has resumed it.
    let dormant: Bool?
    /// The standby region for which the answering node holds the rotation, if any.
    let awaitedStandby: String?
    /// Nil unless a switch-over holds the rotation.
    let switchingOver: Bool?
    /// Nil unless the database does not accept the current value.
    let lockedOut: Bool?
    /// The raw value of a ``LockoutCause``.
    let lockoutCause: String?
    /// Nil unless the rotation is bound to a login.
    let bound: Bool?
    /// Nil unless the caller may also read that login.
    let boundLogin: Binding?
    /// Nil unless the current value holds another login than the bound one.
    let loginDiffers: Bool?
    let differingParts: [String]?
    /// The version from before the writes that have led to a lockout, or to another login.
    let rollbackVersionId: String?
    /// The notes of the last successful rotation; nil if it has none.
    let notes: [String]?
    /// Nil unless sessions of a personal login may have outlasted the last rotation. Then the cause and the remedy.
    let remainingSessions: String?
    /// The URLs that rotate with this secret; nil if there are none.
    let followers: [String]?
    /// Nil unless this secret is a follower.
    let owner: String?
    /// What holds back a rotation that is due.
    let waitsFor: [String]?
    /// The running programs with a login that no longer works; nil if there are none, or the caller may not read it.
    let lockedOutPrograms: [String]?

    init(_ json: JSONValue) {
        name = json["Name"]?.text ?? ""
        state = RotationReport.State(rawValue: json["State"]?.text ?? "")
        function = json["RotationLambdaARN"]?.text
        let days = json["RotationRules"]?["AutomaticallyAfterDays"]?.integer(in: 1...Int.max)
        schedule = json["RotationRules"]?["ScheduleExpression"]?.text ?? days.map { "rate(\($0) days)" }
        lastRotated = json.time("LastRotatedDate")
        lastLogin = json.time("LastLoginDate")
        nextTry = json.time("NextTryDate")
        versionId = json["VersionId"]?.text
        step = json["Step"]?.text
        runner = json["Runner"]?.text
        clusterPaused = json["ClusterPaused"] == nil ? nil : true
        clusterPauseNotice = json["ClusterPauseNotice"]?.text
        checking = json["Checking"] == nil ? nil : true
        dormant = json["Dormant"] == nil ? nil : true
        awaitedStandby = json["AwaitedStandby"]?.text
        switchingOver = json["SwitchingOver"] == nil ? nil : true
        lockedOut = json["LockedOut"] == nil ? nil : true
        lockoutCause = json["LockoutCause"]?.text
        bound = json["Bound"] == nil ? nil : true
        boundLogin = json["BoundLogin"].flatMap { BoundLogin($0) }.map(Binding.init)
        loginDiffers = json["LoginDiffers"] == nil ? nil : true
        differingParts = json["DifferingParts"] == nil ? nil : json.list("DifferingParts").compactMap(\.text)
        rollbackVersionId = json["RollbackVersionId"]?.text
        notes = json["Notes"] == nil ? nil : json.list("Notes").compactMap(\.text)
        remainingSessions = json["RemainingSessions"]?.text
        followers = json["Followers"] == nil ? nil : json.list("Followers").compactMap(\.text)
        owner = json["Owner"]?.text
        waitsFor = json["WaitsFor"] == nil ? nil : json.list("WaitsFor").compactMap(\.text?.asOneLine)
        let ended = json.list("Holders").filter { $0["Login"]?.text == "ended" }
        lockedOutPrograms =
            ended.isEmpty ? nil : ended.map { "\($0["Program"]?.text ?? "") on \($0["Host"]?.text ?? "")".asOneLine }
        login = json["Login"]?.text
        loginCheck = json["LoginCheck"]?.text
        failures = json["Failures"]?.integer(in: 0...Int.max) ?? 0
        events = json.list("Events").map { event in
            func text(_ name: String) -> String { event[name]?.text ?? "" }
            return Event(
                time: event.time("Date") ?? "", kind: EventKind(rawValue: text("Kind")), step: text("Step"),
                versionId: text("VersionId"),
                detail: text("Detail"))
        }
        // A check that runs alongside a rotation neither clears nor replaces the rotation's error.
        let rotationVersionIDs = Set(events.filter { $0.kind.isStep }.map(\.versionId))
        lastError =
            events.reversed().filter { !$0.isTestEvent || !rotationVersionIDs.contains($0.versionId) }
            .prefix { $0.kind != .succeeded && $0.kind != .testSucceeded }.first { $0.kind.isFailure }?
            .summary
    }

    /// Whether `idle` would read as an all-clear. After a recovery, it is followed by the login's verdict.
    private var hidesIdle: Bool { state == .idle && (lockedOut ?? loginDiffers) != nil && login == nil }

    private var stateDescription: String {
        let step = step ?? ""
        return switch state {
        case .idle where lockedOut != nil: "locked out"
        case .idle where loginDiffers != nil: "login differs"
        case .waiting: "waiting: no runner has fetched \(step) yet"
        case .running: "running: \(step), on the runner '\(runner ?? "")'"
        case .failing: "failing: try \(failures) ended at \(step)"
        case .paused: "paused: rotation was switched off at \(step); RotateSecret resumes it"
        case .off where owner != nil: "follower: the rotation of \(owner ?? "") writes it"
        case .off where dormant != nil:
            "off, dormant since a promotion: '\(ClusterPermissions.Hold.rotationDormant.command())' starts it"
        case .replica where dormant != nil: "replica: its rotation is dormant in the region of its primary"
        case .replica: "replica: it is rotated in the region of its primary"
        default: state.rawValue
        }
    }

    private var holdReason: String? {
        guard let awaitedStandby else { return switchingOver == nil ? nil : "until the switch-over ends" }
        return "until the standby region \(awaitedStandby) confirms that it has not taken over; "
            + "restore the link, or run '\(ClusterPermissions.Hold.standbyUnconfirmed.command())'"
    }

    private var stateWithNotes: String {
        let words: [String?] = [
            hidesIdle ? nil : state.rawValue, dormant.map { _ in "dormant" }, holdReason.map { _ in "held" },
            login.map { "login \($0)" }, lockedOut.map { _ in "locked out" },
            loginDiffers.map { _ in "login differs" } ?? loginCheck.map { "login check \($0)" },
        ]
        return words.compactMap { $0 }.joined(separator: ", ")
    }

    private var pauseNotice: String { clusterPauseNotice.map { "\n\($0.asOneLine)\n" } ?? "" }

    private var lockoutDescription: String? {
        guard lockedOut != nil else { return nil }
        guard lockoutCause == LockoutCause.refused.rawValue else {
            return "applications cannot log in until 'conclave secret rotate \(name)' succeeds"
        }
        return
            "applications cannot log in. \(RotationWaiter.refusalAdvice(for: name, rollbackVersion: rollbackVersionId))"
    }

    private var differenceDescription: String? {
        guard loginDiffers != nil else { return nil }
        let parts = (differingParts ?? []).compactMap(BoundLogin.Part.init)
        let undo = rollbackVersionId.map {
            "Undo the write with 'conclave secret rollback \(name) --to=\($0.asOneLine.asShellWord)'"
        }
        return "the value has another \(parts.labels), so it is not rotated. \(undo ?? "Put the former login back"), "
            + "or confirm a new plan with 'conclave secret rotate \(name)'."
    }

    var text: String {
        let fields: [(String, String?)] = [
            ("state", stateDescription), ("locked out", lockoutDescription), ("held", holdReason), ("login", login),
            ("waits for", waitsFor?.joined(separator: "; ")),
            ("ended login in", lockedOutPrograms?.joined(separator: ", ")),
            ("login check", loginCheck), ("login differs", differenceDescription),
            ("bound to", boundLogin?.summary ?? bound.map { _ in "a login that you may not read" }),
            ("function", function),
            ("schedule", schedule), ("followers", followers?.joined(separator: ", ")),
            ("last rotated", lastRotated), ("login worked", lastLogin),
            ("warning", remainingSessions.map { "open sessions may remain: \($0)" }),
            ("notes", notes?.joined(separator: ". ")),
            ("next try", nextTry),
            ("version", versionId), ("last error", lastError),
        ]
        let summaryTable = TextTable.text(
            ["secret", name], fields.compactMap { label, value in value.map { [label, $0] } })
        let log =
            events.isEmpty
            ? ""
            : "\n" + TextTable.text(["TIME", "VERSION", "WHAT"], events.map { [$0.time, $0.versionId, $0.summary] })
        return summaryTable + log + pauseNotice
    }

    private var colour: ColouredText.Colour? {
        if lockedOut != nil { return .bad }
        // Check `failures`, not the state: a failing rotation is `waiting` or `running` during each retry.
        if failures > 0, state != .paused { return .bad }
        if dormant != nil || holdReason != nil || loginDiffers != nil { return .warning }
        if let login { return login == "refused" ? .bad : .warning }
        if loginCheck != nil { return .warning }
        return switch state {
        case .idle, .running: .good
        case .waiting, .paused: .warning
        default: nil
        }
    }

    static func table(_ views: [RotationView]) -> ColouredText {
        guard !views.isEmpty else { return "No secret is rotated. 'conclave secret rotate' sets that up.\n" }
        let rows = views.map {
            [$0.name, $0.stateWithNotes, $0.schedule ?? "-", $0.lastRotated ?? "-", $0.nextTry ?? "-"]
        }
        let table = TextTable.coloured(["SECRET", "STATE", "SCHEDULE", "LAST ROTATED", "NEXT TRY"], rows) {
            $1 == 1 ? views[$0].colour : nil
        }
        return "\(table)\(views[0].pauseNotice)"
    }
}

extension APIClient {
    func rotations() async throws -> [RotationView] {
        var views: [RotationView] = []
        var token: String?
        repeat {
            let page = try await callConclave("ListRotations", ["NextToken": token])
            views += page.list("Rotations").map(RotationView.init)
            token = page["NextToken"]?.text
        } while token != nil
        return views
    }
}
