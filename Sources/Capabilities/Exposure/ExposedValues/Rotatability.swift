internal import API
internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Crypto
internal import LMDB
internal import Operator
internal import Rotation
internal import Secrets
internal import State

/// Whether the cluster can rotate an exposed value now.
enum Rotatability: Sendable {
    case ready(RotationReport)
    case inProgress(RotationReport)
    /// The secret has a rotation, which must wait. The reason completes "It is not rotated because ...".
    case held(RotationReport, reason: String)
    case impossible(reason: String)

    /// Applies the holds of scheduled rotations. For a follower, the answer is about its owner.
    init(of arn: String, _ services: Services) throws {
        let store = services.state.store
        guard let key = store.exposure.secretKey(of: arn) else {
            self = .impossible(reason: "it is a parameter")
            return
        }
        let owner = try store.exposure.owner(ofFollower: arn)?.record
        guard let record = try owner ?? store.secrets.record(at: SecretAddress(key: key)), record.deletion == nil else {
            self = .impossible(reason: "it is scheduled for deletion")
            return
        }
        let report = try store.rotations.report(of: record)
        if let region = record.primaryRegion {
            self = .impossible(reason: "it is a replica of \(region)")
        } else if report.rotation.settings?.isEnabled != true {
            self = .impossible(reason: "its rotation is off")
        } else if let reason = try Self.hold(of: report, services) {
            self = .held(report, reason: reason)
        } else if report.rotation.run != nil {
            self = .inProgress(report)
        } else {
            self = .ready(report)
        }
    }

    private static func hold(of report: RotationReport, _ services: Services) throws -> String? {
        let store = services.state.store
        let gate = services.state.components(of: (any RotationGate).self).first
        let gateHold = try gate?.currentHold()
        return try store.environment.read { txn in
            let standby = try gateHold?.awaitedRegion(for: report.record.key, in: txn)
            let hold = try store.workPermissions(in: txn).rotateSecret(
                isDormant: report.rotation.isDormant, awaitsStandby: standby != nil
            ).hold
            if hold == .copy || hold == .resumeUnfinished { return "rotations are paused since a restore" }
            if report.rotation.login?.holdsRotation == true { return "its login is not known to work" }
            if try gate?.isSwitchingOver(report.record.key, in: txn) == true { return "a switch-over is moving it" }
            if hold == .standbyUnconfirmed, let standby { return "it waits for the standby region \(standby)" }
            return hold?.description
        }
    }

    /// Why the value cannot be rotated now; nil if it can, or is being rotated.
    var notRotatableReason: String? {
        switch self {
        case .held(_, let reason), .impossible(let reason): reason
        case .ready, .inProgress: nil
        }
    }

    var report: RotationReport? {
        switch self {
        case .ready(let report), .inProgress(let report), .held(let report, _): report
        case .impossible: nil
        }
    }

    var isHeld: Bool { if case .held = self { true } else { false } }

    /// Why a rotation that can still succeed has not done so yet. Completes "It is not rotated because ...".
    var delayReason: String? {
        switch self {
        case .held(_, let reason): reason
        case .inProgress(let report):
            report.rotation.failingSince != nil ? "its rotation fails" : "no runner has finished its rotation"
        case .ready: "its rotation has not started"
        case .impossible: nil
        }
    }
}

extension ExposureQueries {
    /// Returns the version ID for the first or second rotation of a secret for one cause; nil if both have happened, or
    /// somebody has abandoned one. The IDs are derived from the cause, so no leader repeats a rotation.
    func nextToken(for report: RotationReport, after cause: String) throws -> VersionID? {
        let record = try store.secrets.record(at: SecretAddress(key: report.record.key), withDeprecated: true)
        for number in 1...2 {
            let seed = "\(cause) \(report.record.number) \(number)"
            let token = VersionID(String(SHA256.hash(seed.utf8.span.bytes).hex.prefix(32)))
            if report.rotation.events.contains(where: { $0.kind == .abandoned && $0.token == token }) { return nil }
            if record?.version(token) == nil { return token }
        }
        return nil
    }
}

extension NodeContext {
    /// Records in the audit trail that the cluster has started a rotation by itself.
    func recordRotation(
        of report: RotationReport, _ action: ExposureAuditAction, _ details: KeyValuePairs<String, String?>
    ) {
        guard let trail, trail.recording.isRecordingCalls else { return }
        var fields = AuditFields(.act, action, details)
        fields.add(secret: store.secrets.arn(of: report.record))
        trail.recordEvent(fields.with(.ok))
    }
}

extension StateHandle {
    /// Starts a rotation with the secret's own function. Does nothing if the version `token` exists.
    ///
    /// - Parameter ending: Leaves the rotations to the scheduler, which waits for the login's dependants.
    /// - Returns: False if the state machine rejected the command.
    func startRotation(of report: RotationReport, token: VersionID, ending: LoginEnding.Request? = nil) async throws
        -> Bool
    {
        guard let function = report.rotation.settings?.function else { return false }
        // A version that is left with AWSPENDING may be in use, so only a rotation that finishes it is accepted.
        let token = report.record.unfinishedVersion ?? token
        let level = try store.level()
        guard let start = ending.map({ RotationCommand.Start($0, orToken: token, at: level) }) ?? .now(token: token)
        else {
            throw CommandFailure(LoginEnding.upgradeAdvice)
        }
        let command = RotationCommand.rotate(function: function, nil, start)
        let outcome = try await proposeAndWait(.rotation(report.record.reference, command), in: report.record.account)
        if case .failed = outcome { return false }
        return true
    }
}
