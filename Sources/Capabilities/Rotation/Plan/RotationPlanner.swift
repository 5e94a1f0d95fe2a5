internal import AWSClient
internal import Crypto
internal import RotationClient
internal import Secrets
internal import State

/// Makes the plan for one secret. It reads as few other secrets as it can, since each read counts as an access.
struct RotationPlanner {
    let value: SecretBytes
    let given: PlanRotation.Input
    /// ``given``, without a host or user that only confirms the value's own.
    var input: PlanRotation.Input
    /// The present shape, without the settings that belonged to a former server.
    var earlier: LoginShape?
    let situation: RotationSituation
    var secrets: ReadableSecrets
    var result: RotationPlan

    var name: String { result.arn.name.rawValue }
    var present: PresentFunction? { situation.function }
    var detection: ShapeDetection {
        ShapeDetection(name: name, value: value, input: input, earlier: earlier)
    }

    init(
        _ arn: SecretARN, value: SecretBytes, _ input: PlanRotation.Input, situation: RotationSituation,
        hasRunner: Bool, secrets: ReadableSecrets
    ) {
        self.value = value
        given = input
        self.input = input
        earlier = situation.function?.shape
        self.situation = situation
        self.secrets = secrets
        result = RotationPlan(arn: arn)
        result.hasRunner = hasRunner
    }

    mutating func plan() async throws -> RotationPlan {
        do { result.status = try await decide() } catch let refusal as LoginRefusal { result.refusal = refusal }
        try await reportCopies()
        return result
    }

    private mutating func decide() async throws -> RotationPlan.Status {
        try await refuseFollower()
        if let present, !present.isUsable || present.shape == nil, !input.hasOptions || situation.keepsFunction {
            return .unchanged
        }
        // The present shape repeats the values of its siblings, and a plan would show them.
        if let siblings = present?.shape?.siblings, detection.mayBeBarePassword,
            let sibling = try await secrets.firstUnreadable(of: siblings)
        {
            guard input.hasOptions || situation.isSwitching else { return .unchanged }
            throw LoginRefusal(
                .form,
                "You may not read \(sibling), which is part of the login. Ask for that right to change the set-up.")
        }
        guard var shape = try await findShape() else { return .noLogin }
        var login = try shape.read(value)
        guard let engine = login.engine else { throw LoginRefusal.otherEngine }
        result.login = RotationPlan.Login(
            shape: shape, login: login, administrator: shape.administrator ?? masterARN(of: login))
        let administrator = try await findAdministrator(for: login, of: &shape)
        let kind = kind(for: engine, hasAdministrator: administrator != nil)
        try confirmPlaces(of: &shape, hasAdministrator: administrator != nil, leftAlone: input.notCopies)
        login = try shape.read(value)
        try compareWithConfirmedLogin(login, shape, kind)
        let planned = RotationPlan.Login(shape: shape, login: login, administrator: administrator)
        result.login = planned
        let settings = (present?.settings ?? [:]).merging(input.passwordSettings) { $1 }.filter { !$0.value.isEmpty }
        try await findCopies(&shape)
        try await refuseTakenLogin(shape)
        try await findFollowers(of: planned, &shape)
        let keepsFunction =
            situation.keepsFunction
            || present?.isUsable == true && present?.kind == kind && present?.shape == shape
                && present?.settings == settings
        let isUnchanged = keepsFunction && !situation.isSwitching && result.formerLogin == nil
        try refuseCopies(isUnchanged: isUnchanged)
        if isUnchanged { return .unchanged }
        result.notes = planned.notes(for: name, isTruncated: secrets.isTruncated)
        if let present, present.kind?.takesLoginShape != true {
            result.notes.append("This replaces the function \(present.name).")
        }
        if keepsFunction { return .ready }
        try await authorizeFollowers(&shape)
        let function = newFunction(
            kind, shape.variables.merging(settings) { $1 }, reading: shape.siblings + [administrator].compactMap { $0 })
        try checkCanSwitch(to: function, shape)
        result.function = function
        if let present, present.isUsable, !present.isShared,
            NewFunction.isGeneratedName(present.name, for: name, arn: "\(result.arn)")
        {
            result.replacedFunction = present.name
        }
        return .ready
    }

    // MARK: The function

    private func kind(for engine: LoginEngine, hasAdministrator: Bool) -> BuiltInFunction {
        (situation.keepsFunction ? present?.kind : nil) ?? engine.function(hasAdministrator: hasAdministrator)
    }

    private func newFunction(_ kind: BuiltInFunction, _ variables: [String: String], reading: [String])
        -> RotationPlan.Function
    {
        // Another set-up gets another function, so that the present one rotates until the new one has passed its check.
        let details =
            variables.isEmpty && present == nil
            ? [] : [kind.rawValue, present?.name ?? ""] + variables.map { "\($0)=\($1)" }.sorted()
        return RotationPlan.Function(
            name: NewFunction.generatedName(for: name, arn: "\(result.arn)", details: details), kind: kind,
            variables: variables,
            readSecrets: reading)
    }

    private func checkCanSwitch(to function: RotationPlan.Function, _ shape: LoginShape) throws(LoginRefusal) {
        // Another address or TLS mode is a correction, which a rotation survives like an edit.
        if situation.hasPendingPassword, let present, present.kind != function.kind || present.shape?.form != shape.form
        {
            throw LoginRefusal(.unfinished, "A rotation is under way, and the database may have its password already.")
        }
    }
}
