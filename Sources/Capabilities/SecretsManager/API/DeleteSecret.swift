internal import API
internal import JSON
internal import Policies
internal import Rotation
internal import Secrets
internal import State

/// DeleteSecret (behaviour 3.10). For a secret that is already scheduled for deletion, it sets a new recovery window.
enum DeleteSecret: SecretOperation {
    static let name = "DeleteSecret"

    /// The allowed range of the recovery window, in days.
    static let windowDays: ClosedRange<Int64> = 7...30

    struct Input: SecretInput {
        let secretID: String
        let windowDays: Int64?
        let force: Bool?
        /// Conclave's own member; see ``DeletionGuard``.
        let keepsIfNeeded: Bool
        /// Conclave's own member, for a caller who may not describe the secret, and so cannot list its holders.
        let keepsIfHeld: Bool
        var isForced: Bool { force == true }

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            windowDays = members.optional("RecoveryWindowInDays", Shapes.recoveryWindowInDays)
            force = members.optional("ForceDeleteWithoutRecovery", BooleanShape())
            keepsIfNeeded = members.flag("KeepIfNeeded")
            keepsIfHeld = members.flag("KeepIfHeld")
        }
    }

    struct Output: OutputStructure {
        let secret: SecretOutput
        let deletionDate: Timestamp

        func write(to json: inout JSONWriter) {
            secret.write(to: &json)
            json.member("DeletionDate", deletionDate)
        }
    }

    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? {
        switch key {
        case .known(.recoveryWindowInDays): input.windowDays.map { .text(String($0)) }
        case .known(.forceDeleteWithoutRecovery): input.force.map { .flag($0) }
        default: nil
        }
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<Output> {
        let mode = try deletionMode(input)
        return try askGuards(of: secret, asksAll: input.keepsIfNeeded, call).flatMap { refusal throws(APIError) in
            if let refusal { throw APIError(.invalidRequest, refusal) }
            return try refuseIfHeld(secret, input, call)
        }.flatMap { _ throws(APIError) in
            guard !input.isForced else { return try forceDelete(secret, call) }
            return try call.change(secret) { secret in .deleteSecret(secret, mode) }.map { outcome throws(APIError) in
                try output(outcome)
            }
        }
    }

    private static func refuseIfHeld(_ target: SecretTarget, _ input: Input, _ call: Call) throws(APIError) -> Reply<
        Void
    > {
        guard input.keepsIfHeld else { return .now(()) }
        return try call.find(target).flatMap { record throws(APIError) in
            guard let record else { return .now(()) }
            return try call.holds().map { holds throws(APIError) in
                guard let obstacle = HolderReport(of: record, among: holds, call).deletionObstacle else { return }
                throw APIError(
                    .invalidRequest,
                    "\(record.name.rawValue) is not deleted, because \(obstacle). Such a program fails at its next start. "
                        + "To delete it anyway, add \(input.isForced ? "--accept-data-loss" : "--yes").")
            }
        }
    }

    /// Returns why a deletion with `KeepIfNeeded` would be refused. Only a caller who may delete the secret learns that.
    static func predictRefusal(of target: SecretTarget, _ call: Call) throws(APIError) -> Reply<String?> {
        let check = try call.services.authorizer.check(call.resource, call) {
            $0 == .known(.recoveryWindowInDays) ? .text(String(DeletionMode.windowDaysDefault)) : nil
        }
        guard try check.isAllowed(Action("secretsmanager:\(name)")) else { return .now(nil) }
        return try askGuards(of: target, asksAll: true, call)
    }

    /// Returns the message of the first ``DeletionGuard`` that refuses the deletion.
    private static func askGuards(of target: SecretTarget, asksAll: Bool, _ call: Call) throws(APIError) -> Reply<
        String?
    > {
        let guards = call.services.state.components(of: (any DeletionGuard).self)
        guard !guards.isEmpty, let address = target.address else { return .now(nil) }
        // Only a guarded secret waits for the changes of all others.
        return try call.waitUntilVisible(address.key.resource).flatMap {
            _ throws(APIError) -> Reply<DeletionRefusal?> in
            let asked = try call.store.runQuery { store -> [any DeletionGuard] in
                guard let record = try store.secrets.record(at: address) else { return [] }
                return try guards.filter { try asksAll || $0.applies(to: record, in: store) }
            }
            guard !asked.isEmpty else { return .now(nil) }
            return try call.readOffloaded(as: .query) { store in
                guard let record = try store.secrets.record(at: address) else { return nil }
                return try asked.compactMap { try $0.refusal(toDelete: record, in: store) }.first
            }
        }.map { refusal throws(APIError) in
            refusal.map { $0.message($0.secrets.filter { mayDescribe($0, call) }) }
        }
    }

    private static func mayDescribe(_ secret: SecretARN, _ call: Call) -> Bool {
        let id = secret.description
        let check = try? call.services.authorizer.check(.secret(try call.target(id), id: id), call)
        return (try? check?.isAllowed(Action("secretsmanager:DescribeSecret"))) == true
    }

    /// Also succeeds if another deletion comes first, since the secret is gone either way.
    private static func forceDelete(_ target: SecretTarget, _ call: Call) throws(APIError) -> Reply<Output> {
        try call.find(target).flatMap { record throws(APIError) in
            guard let record else { return .now(try outputForMissingSecret(target, call)) }
            return try call.state.propose(.deleteSecret(record.reference, .immediately), in: record.account).map {
                outcome throws(APIError) in
                try output(outcome)
            }
        }
    }

    private static func output(_ outcome: Outcome) throws(APIError) -> Output {
        guard case .deletion(let arn, let date) = try SecretAnswer(outcome) else { throw .internalFailure }
        return Output(secret: SecretOutput(arn), deletionDate: date)
    }

    private static func deletionMode(_ input: Input) throws(APIError) -> DeletionMode {
        if input.isForced {
            guard input.windowDays == nil else {
                throw APIError(
                    .invalidParameter,
                    "You can't use ForceDeleteWithoutRecovery in conjunction with RecoveryWindowInDays.")
            }
            return .immediately
        }
        guard let days = input.windowDays else { return .afterWindow(days: DeletionMode.windowDaysDefault) }
        guard windowDays.contains(days) else {
            throw APIError(
                .invalidParameter, "The RecoveryWindowInDays value must be between 7 and 30 days (inclusive).")
        }
        return .afterWindow(days: UInt8(days))
    }

    /// A forced deletion of a nonexistent secret succeeds as if it had existed. The ARN gets a random suffix, unless
    /// the caller gave one.
    private static func outputForMissingSecret(_ target: SecretTarget, _ call: Call) throws(APIError) -> Output {
        guard let address = target.address else { throw .secretNotFound }
        let arn = call.services.scope.arn(
            account: address.key.account, SecretReference(name: address.key.name, suffix: address.suffix ?? .random()))
        return Output(secret: SecretOutput(arn), deletionDate: call.now)
    }
}

/// RestoreSecret (behaviour 3.11). Also succeeds for a secret that is not scheduled for deletion.
enum RestoreSecret: SecretOperation {
    static let name = "RestoreSecret"

    struct Input: SecretInput {
        let secretID: String
        /// Conclave's own member: also turns the rotation on that the deletion has turned off. That needs no further
        /// right, as turning it off needed none.
        let resumesRotation: Bool

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            resumesRotation = members.flag("ResumeRotation")
        }
    }

    struct Output: OutputStructure {
        let secret: SecretOutput
        let hasResumedRotation: Bool
        /// Why the rotation stays off, and what to do.
        let rotationRefusal: String?

        func write(to json: inout JSONWriter) {
            secret.write(to: &json)
            if hasResumedRotation { json.member("RotationResumed", true) }
            json.member("RotationRefusal", ifPresent: rotationRefusal)
        }
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<Output> {
        let found: Reply<SecretRecord?> = input.resumesRotation ? try call.find(secret) : .now(nil)
        return try found.flatMap { record throws(APIError) in
            guard let record, record.rotation?.settings?.isOffByDeletion == true, record.primaryRegion == nil else {
                return try restore(secret, resumes: false, refusal: nil, call)
            }
            return try call.takeoverRefusal(of: record).flatMap { refusal throws(APIError) in
                try restore(secret, resumes: refusal == nil, refusal: refusal, call)
            }
        }
    }

    private static func restore(_ secret: SecretTarget, resumes: Bool, refusal: String?, _ call: Call) throws(APIError)
        -> Reply<Output>
    {
        try call.change(secret) { resumes ? .rotation($0, .restoreSecret) : .restoreSecret($0) }.map {
            outcome throws(APIError) in
            Output(secret: try SecretOutput(outcome), hasResumedRotation: resumes, rotationRefusal: refusal)
        }
    }
}
