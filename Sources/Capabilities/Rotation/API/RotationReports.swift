internal import API
package import JSON
internal import LMDB
internal import RotationClient
internal import Secrets
internal import State

/// Returns the status of a secret's rotation, with the log of its steps.
enum DescribeRotation: SecretOperation {
    static let name = "DescribeRotation"
    static let worksOnOutdatedData = true
    static let isReadOnly = true

    struct Input: SecretInput {
        let secretID: String
        let dependants: DependantsReport.Request?

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            dependants = DependantsReport.Request(reading: &members)
        }
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<RotationStatus> {
        try call.require(secret).flatMap { record throws(APIError) in
            try call.read { [gate = call.services.state.rotationGate] store in
                try RotationStatus(of: record, hasDetails: true, gate: gate, at: call.now, in: store)
            }
        }.flatMap { status throws(APIError) in
            try call.dependants(of: status.report.record, input.dependants).map { dependants throws(APIError) in
                var status = status
                (status.binding, status.dependants) = (try call.visibleBinding(of: status.report), dependants)
                return status
            }
        }
    }
}

/// Lists the secrets that have rotation settings, by name. Omits the messages of functions, since access to those is
/// authorized per secret.
enum ListRotations: Operation {
    static let name = "ListRotations"
    static let worksOnOutdatedData = true
    static let cost = CostClass.query
    static let isReadOnly = true

    struct Input: InputStructure {
        let nextToken: String?
        let listsOnlyProblems: Bool

        init(reading members: inout Members) {
            nextToken = members.optional("NextToken", Shapes.nextToken)
            listsOnlyProblems = members.flag("Troubled")
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        let gate = call.services.state.rotationGate
        guard !input.listsOnlyProblems else {
            guard input.nextToken == nil else { throw .invalidNextToken }
            return try call.readOffloaded {
                try listRotationProblems(for: call, gate: gate, in: $0)
            }
        }
        var query = ListQuery(account: call.account)
        query.order = .name
        query.limit = StateLimits.secretsPerPageMax
        return try call.list(query, of: .metadata, token: input.nextToken, call.pageScope([])) {
            $0.rotation?.settings != nil
        }.flatMap { page throws(APIError) in
            try call.read { store in
                let statuses = try page.records.map {
                    try RotationStatus(of: $0, hasDetails: false, gate: gate, at: call.now, in: store)
                }
                return ClosureOutput { json in
                    json.member("Rotations", objects: statuses)
                    if let token = page.nextToken { json.member("NextToken", token) }
                }
            }
        }
    }

    /// Returns one page of the rotations that have problems. Uses the index, so failing secrets are found without a
    /// scan.
    private static func listRotationProblems(
        for call: Call, gate: (any RotationGate)?, in store: StateStore
    ) throws
        -> ClosureOutput
    {
        let account = call.account
        let now = call.now
        let (arns, hasMore) = try store.rotations.secretsWithProblems(
            of: account, at: now, limit: StateLimits.secretsPerPageMax, through: call.items)
        let statuses = try arns.compactMap { arn in
            try store.secrets.record(
                at: SecretAddress(key: SecretKey(account: account, name: arn.name), suffix: arn.suffix)
            )
            // A lockout outlasts a deletion, but is no problem meanwhile.
            .flatMap { $0.deletion == nil ? $0 : nil }
            .map { try RotationStatus(of: $0, hasDetails: false, gate: gate, at: now, in: store) }
        }
        return ClosureOutput { json in
            json.member("Rotations", objects: statuses)
            if hasMore { json.member("Truncated", true) }
        }
    }
}

struct RotationStatus: OutputStructure {
    let report: RotationReport
    let arn: SecretARN
    let hasDetails: Bool
    /// Nil unless the caller may know the bound login.
    var binding: BoundLogin?
    /// The standby region for which this node holds the rotation.
    private var awaitedStandby: String?
    private var isSwitchingOver = false
    private let login: LoginReport
    private var isPersonalLogin = false
    /// Nil for a user's own function.
    private var previousLoginWorks: Bool?
    var dependants: DependantsReport?
    private var followers: FollowerReport?

    init(of record: SecretRecord, hasDetails: Bool, gate: (any RotationGate)?, at now: Timestamp, in store: StateStore)
        throws
    {
        report = try store.rotations.report(of: record)
        arn = store.secrets.arn(of: record)
        self.hasDetails = hasDetails
        login = try LoginReport(of: report, at: now, in: store)
        if hasDetails {
            followers = try FollowerReport(of: report, in: store)
            let (kind, loginKind) = try store.rotations.functionKinds(of: report.rotation)
            isPersonalLogin = loginKind == .personal
            if report.rotation.lastRotatedAt != nil, kind != nil || loginKind == nil {
                previousLoginWorks = kind == .addsLogin
            }
        }
        guard let gate, report.state != .off, report.state != .paused else { return }
        awaitedStandby = try gate.currentHold()?.awaitedRegion(for: record.key, in: store)
        isSwitchingOver = try store.environment.read { txn in try gate.isSwitchingOver(record.key, in: txn) }
    }

    func write(to json: inout JSONWriter) {
        let rotation = report.rotation
        SecretOutput(arn).write(to: &json)
        json.member("State", report.state.rawValue)
        if let hold = report.clusterHold {
            json.member("ClusterPaused", true)
            json.member("ClusterPauseNotice", hold.message("Rotations, functions and scheduled deletions wait"))
        }
        if let awaitedStandby { json.member("AwaitedStandby", awaitedStandby) }
        if isSwitchingOver { json.member("SwitchingOver", true) }
        login.write(to: &json)
        if isPersonalLogin { json.member("PersonalLogin", true) }
        dependants?.write(to: &json)
        if let previousLoginWorks { json.member("PreviousLoginWorks", previousLoginWorks) }
        if let ending = rotation.settings?.ending {
            json.object("EndPrevious") { json in
                json.member("OldLogin", "\(ending.oldLogin)")
                json.member("RequestDate", ending.requestedAt)
                if ending.isForced { json.member("Forced", true) }
            }
        }
        if rotation.isDormant { json.member("Dormant", true) }
        RotationSummary(rotation).write(to: &json)
        if let due = rotation.nextTryAt(secret: report.record.number) { json.member("NextTryDate", due) }
        if let run = rotation.run {
            json.member("VersionId", run.token.rawValue)
            json.member("Step", "\(run.step)")
            json.member("Failures", Int64(run.failureCount))
            if hasDetails, run.isAttemptInProgress { json.member("AttemptLambdaARN", run.function) }
            if hasDetails, case .backingOff = run.phase { json.member("FailedLambdaARN", run.function) }
            if let runner = report.invocation?.claim?.runnerName { json.member("Runner", runner) }
        }
        if rotation.check?.isLoginCheck == false { json.member("Checking", true) }
        if let since = rotation.failingSince { json.member("FailingSince", since) }
        guard hasDetails else { return }
        followers?.write(to: &json)
        json.member(
            "RollbackVersionId", ifPresent: (rotation.versionWithBoundLogin ?? rotation.rollbackVersion)?.rawValue)
        if rotation.settings?.boundLogin != nil { json.member("Bound", true) }
        if let binding { json.object("BoundLogin") { binding.write(to: &$0) } }
        if let parts = rotation.loginDifference?.parts {
            json.array("DifferingParts", parts) { $0.string($1.rawValue) }
        }
        let notes = rotation.lastRotationNotes + (followers?.notes ?? [])
        if !notes.isEmpty { json.array("Notes", notes) { $0.string($1) } }
        // A replica has no record of the steps, and the primary region has the answer.
        if isPersonalLogin, rotation.lastRotatedAt != nil, report.state != .replica {
            json.member("RemainingSessions", ifPresent: rotation.remainingSessionsReason)
        }
        json.array("Events", rotation.events) { json, event in
            json.object { json in
                json.member("Date", event.at)
                json.member("Kind", "\(event.kind)")
                json.member("VersionId", event.token.rawValue)
                json.member("Step", "\(event.step)")
                json.member("Detail", event.detail)
                if case let report = event.report, report != StepReport() {
                    json.object("Report") { report.write(to: &$0) }
                }
            }
        }
    }
}

extension RotationReport {
    /// The rotation's state as one word. Not an enum, so that a command can show a value from another release.
    package struct State: RawRepresentable, Encodable, Equatable, Sendable {
        package let rawValue: String

        package init(rawValue: String) { self.rawValue = rawValue }

        static let off = Self(rawValue: "off")
        static let idle = Self(rawValue: "idle")
        static let waiting = Self(rawValue: "waiting")
        static let running = Self(rawValue: "running")
        static let failing = Self(rawValue: "failing")
        static let paused = Self(rawValue: "paused")
        static let replica = Self(rawValue: "replica")
    }

    package var state: State {
        if record.primaryRegion != nil { return .replica }
        return switch rotation.run?.phase {
        case nil: rotation.settings?.isEnabled == true ? .idle : .off
        case .ready, .invoked: invocation?.claim == nil ? .waiting : .running
        case .backingOff: .failing
        case .paused: .paused
        }
    }
}

extension RotationSummary {
    /// Writes the rotation members of DescribeSecret and ListSecrets (behaviour 2.4).
    package func write(to json: inout JSONWriter) {
        // Rotation functions refuse a secret without `RotationEnabled`, so report it during a test.
        if settings == nil, isTestInProgress { json.member("RotationEnabled", true) }
        guard let settings else { return }
        json.member("RotationEnabled", settings.isEnabled)
        json.member("RotationLambdaARN", settings.function)
        if let rules = settings.rules {
            let days =
                rules.days.map(Int64.init)
                ?? settings.schedule?.daysApart(after: nextRotationAt ?? Timestamp(millisecondsSince1970: 0))
            json.object("RotationRules") { json in
                if let days { json.member("AutomaticallyAfterDays", days) }
                if let duration = rules.duration { json.member("Duration", duration) }
                if let expression = rules.expression { json.member("ScheduleExpression", expression) }
            }
        }
        if let lastRotatedAt { json.member("LastRotatedDate", lastRotatedAt) }
        if let nextRotationAt { json.member("NextRotationDate", nextRotationAt) }
    }
}
