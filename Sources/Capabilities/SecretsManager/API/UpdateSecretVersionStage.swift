internal import API
internal import AWSClient
internal import Policies
internal import Secrets
internal import State

/// UpdateSecretVersionStage (behaviour 3.9, labels 2.7).
enum UpdateSecretVersionStage: SecretOperation {
    static let name = "UpdateSecretVersionStage"

    struct Input: SecretInput {
        let secretID: String
        let stage: String
        let removeFromVersionID: String?
        let moveToVersionID: String?
        let login: LoginRule?

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            stage = members.required("VersionStage", Shapes.versionStage)
            removeFromVersionID = members.optional("RemoveFromVersionId", Shapes.versionID)
            moveToVersionID = members.optional("MoveToVersionId", Shapes.versionID)
            // A move creates no version that could take the current login.
            login = LoginRule(reading: &members, oneOf: [.same])
        }
    }

    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? { key == .known(.versionStage) ? .text(input.stage) : nil }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<SecretOutput> {
        guard let rule = input.login, input.stage == StagingLabel.current.rawValue, let target = input.moveToVersionID
        else { return try move(input, on: secret, call) }
        let next = Call.NextValue.version(VersionID(target), replacing: input.removeFromVersionID.map { VersionID($0) })
        return try call.guarding(next, by: rule, for: secret).flatMap { call, _ throws(APIError) in
            try move(input, on: secret, call)
        }
    }

    private static func move(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<SecretOutput> {
        try call.change(secret) { secret in
            .updateSecretVersionStage(
                .init(
                    secret: secret, stage: StagingLabel(input.stage), moveTo: input.moveToVersionID.map { VersionID($0) },
                    removeFrom: input.removeFromVersionID.map { VersionID($0) }))
        }.map { outcome throws(APIError) in try SecretOutput(outcome) }
    }
}
