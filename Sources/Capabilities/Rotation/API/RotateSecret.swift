internal import API
internal import Policies
internal import Secrets
internal import State

/// RotateSecret (behaviour 3.13): sets the function and rules, and starts a rotation or a test rotation.
package enum RotateSecret: SecretOperation {
    static let name = "RotateSecret"

    struct Input: SecretInput {
        let secretID: String
        let token: String?
        let lambdaARN: String?
        let rules: RotationRulesInput?
        let externalRoleARN: String?
        let rotatesImmediately: Bool?
        let ending: LoginEnding.Request?
        let unlessInUse: Bool

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            token = members.optional("ClientRequestToken", Shapes.clientRequestToken)
            lambdaARN = members.optional("RotationLambdaARN", Shapes.rotationLambdaARN)
            rules = members.optional("RotationRules", StructureShape(RotationRulesInput.self))
            _ = members.optional("ExternalSecretRotationMetadata", ExternalRotationItem.listShape)
            externalRoleARN = members.optional("ExternalSecretRotationRoleArn", Shapes.roleARN)
            rotatesImmediately = members.optional("RotateImmediately", BooleanShape())
            let oldLogin = members.optional("OldLogin", StringShape(oneOf: ["current", "previous", "owed"]))
            let leavers = members.optional(
                "Leavers", StringListShape(count: 0...LoginEnding.leaverCountMax, element: StringShape(1...256)))
            let request = LoginEnding.Request(
                oldLogin: oldLogin.map { $0 == "current" ? .current : $0 == "previous" ? .previous : .ended },
                isForced: members.flag("Force"),
                leavers: leavers ?? [])
            ending = members.flag("EndPrevious") ? request : nil
            unlessInUse = members.flag("UnlessInUse")
        }
    }

    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? {
        switch key {
        case .known(.rotationFunction): input.lambdaARN.map { .text($0) }
        case .known(.modifyRotationRules): input.rules.map { _ in .flag(true) }
        case .known(.rotateImmediately): input.rotatesImmediately.map { .flag($0) }
        case .known(.externalSecretRotationRole): input.externalRoleARN.map { .text($0) }
        default: nil
        }
    }

    /// Validates in the same order as AWS, as far as that order is known.
    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<RotationOutput> {
        let token = try requireToken(input.token, orElse: .invalidParameter)
        guard input.ending == nil || input.rotatesImmediately != false else {
            throw APIError(.invalidParameter, "EndPrevious rotates now, so RotateImmediately cannot be false.")
        }
        return try call.requireLive(secret).flatMap { record throws(APIError) in
            let rules = try input.rules?.rules(allowsShortSchedules: call.services.allowsShortSchedules)
            return try call.rotationFunction(input.lambdaARN, for: record) { condition($0, of: input) }.flatMap {
                function throws(APIError) in
                if DatabaseFunctionKind(handler: function.content.handler) == .endsPersonalLogin,
                    rules ?? record.rotation?.settings?.rules == nil
                {
                    throw APIError(
                        .invalidParameter,
                        "A personal login needs a schedule. Add --every 1d to 'conclave secret rotate', or RotationRules "
                            + "to RotateSecret.")
                }
                try call.requireReplaceableValue(of: record, by: function)
                let start = try call.requireOwnLogin(of: record, by: function).flatMap {
                    _ throws(APIError) -> Reply<RotationCommand.Start> in
                    let level = try call.store.runQuery { try $0.level() }
                    if let request = input.ending {
                        guard let start = RotationCommand.Start(request, orToken: token, at: level) else {
                            throw APIError(.invalidRequest, LoginEnding.upgradeAdvice)
                        }
                        return .now(start)
                    }
                    return input.rotatesImmediately == false
                        ? try call.copyOfCurrentValue(of: record).map { .later(copy: $0) }
                        : .now(.now(token: token, unlessInUse: input.unlessInUse && level >= .v0_14))
                }
                return try start.flatMap { start throws(APIError) in
                    try call.proposeRotationCommand(record, .rotate(function: function.arn.qualified, rules, start))
                        .map { [now = call.now] output in
                            guard case .ending = start else { return output }
                            return RotationOutput(
                                secret: output.secret, version: output.version, endingRequestedAt: now)
                        }
                }
            }
        }
    }
}

/// `RotationRulesType`.
struct RotationRulesInput: InputStructure {
    let automaticallyAfterDays: Int64?
    let duration: String?
    let scheduleExpression: String?

    init(reading members: inout Members) {
        automaticallyAfterDays = members.optional("AutomaticallyAfterDays", Shapes.automaticallyAfterDays)
        duration = members.optional("Duration", Shapes.duration)
        scheduleExpression = members.optional("ScheduleExpression", Shapes.scheduleExpression)
    }

    /// - Returns: Nil if no member is set.
    /// - Throws: InvalidParameterException if the members do not form a valid schedule.
    func rules(allowsShortSchedules: Bool) throws(APIError) -> RotationRules? {
        guard duration == nil || automaticallyAfterDays != nil || scheduleExpression != nil else {
            throw APIError(
                .invalidParameter,
                "You must provide a schedule expression or rotation frequency when using the duration option.")
        }
        guard automaticallyAfterDays == nil || scheduleExpression == nil else {
            throw APIError(
                .invalidParameter, "You cannot specify both rotation frequency and schedule expression together.")
        }
        guard automaticallyAfterDays != nil || scheduleExpression != nil else { return nil }
        let rules = RotationRules(
            days: automaticallyAfterDays.map { UInt16($0) }, expression: scheduleExpression, duration: duration)
        do throws(ScheduleError) {
            if try RotationSchedule(rules).isRateInSeconds, !allowsShortSchedules {
                throw RotationSchedule.rateOutOfRange
            }
        } catch {
            // This message is Conclave's own, because AWS's message for this case is unknown.
            throw APIError(.invalidParameter, "Invalid rotation schedule. \(error.reason)")
        }
        return rules
    }
}

/// `ExternalSecretRotationMetadataItem`.
struct ExternalRotationItem: InputStructure {
    static let listShape = StructureListShape(ExternalRotationItem.self)

    init(reading members: inout Members) {
        _ = members.optional("Key", StringShape(1...256))
        _ = members.optional("Value", StringShape(1...2048))
    }
}

/// CancelRotateSecret (behaviour 3.14).
package enum CancelRotateSecret: SecretOperation {
    static let name = "CancelRotateSecret"

    static func run(_ input: SecretIDInput, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<
        RotationOutput
    > {
        try call.requireLive(secret).flatMap { record throws(APIError) in
            // The secret has no rotation state, so there is nothing to write.
            if record.rotation == nil, record.primaryRegion == nil {
                return .now(RotationOutput(secret: SecretOutput(call.arn(of: record))))
            }
            return try call.proposeRotationCommand(record, .cancel)
        }
    }
}
