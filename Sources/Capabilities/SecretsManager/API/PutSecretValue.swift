internal import API
internal import AWSClient
internal import Crypto
internal import JSON
internal import Rotation
internal import Secrets
internal import State

/// PutSecretValue (behaviour 3.7, labels 2.7).
enum PutSecretValue: SecretOperation {
    static let name = "PutSecretValue"
    static let isOneProposal = true

    struct Input: SecretInput {
        let secretID: String
        let token: String?
        var value: SecretValueInput
        let stages: [String]?
        let rotationToken: SecretBytes?
        let login: LoginRule?

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            token = members.optional("ClientRequestToken", Shapes.clientRequestToken)
            value = SecretValueInput(reading: &members)
            stages = members.optional("VersionStages", Shapes.versionStages)
            rotationToken = members.optional("RotationToken", Shapes.rotationToken)
            login = LoginRule(reading: &members)
        }

        /// Whether the version becomes current, at once or as its writer's next step.
        var isForCurrent: Bool {
            stages?.contains { [StagingLabel.current.rawValue, LoginRule.draftLabel].contains($0) } ?? true
        }
    }

    struct Output: OutputStructure {
        let secret: SecretOutput
        let versionID: VersionID
        /// The labels that the version has now.
        let stages: [StagingLabel]
        var isLoginKept = false
        var isDuringLockout = false

        func write(to json: inout JSONWriter) {
            secret.write(to: &json)
            json.member("VersionId", versionID.rawValue)
            if !stages.isEmpty { json.member("VersionStages", texts: stages) }
            if isLoginKept { json.member("LoginKept", true) }
            if isDuringLockout { json.member("DuringLockout", true) }
        }
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<Output> {
        guard let rule = input.login, input.isForCurrent, let value = try input.value.value() else {
            return try put(input, on: secret, call)
        }
        // The guard precedes the check of the token, so that a dry run can ask it with a request that stores nothing.
        return try call.guarding(.new(value.bytes, id: input.token), by: rule, for: secret).flatMap {
            call, replacement throws(APIError) in
            var input = input
            if let replacement { input.value.replace(with: replacement) }
            let isDuringLockout = try call.isLockedOut(secret)
            return try put(input, on: secret, call).map { output in
                var output = output
                (output.isLoginKept, output.isDuringLockout) = (replacement != nil, isDuringLockout)
                return output
            }
        }
    }

    private static func put(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<Output> {
        let token = try requireToken(input.token)
        guard let value = try input.value.value() else { throw .noValue }
        let stages = input.stages.map { $0.map { StagingLabel($0) } }
        var writer = try call.writer(of: secret, version: token)
        if let rotationToken = input.rotationToken {
            writer = try call.check(rotationToken: rotationToken, for: token, of: secret).flatMap { [writer] _ in writer }
        }
        return try writer.flatMap { writer throws(APIError) in
            try writer.write(value, call) { .putSecretValue(.init(secret: $0, version: $1, stages: stages)) }
        }.map { outcome throws(APIError) in
            guard case .version(let arn, let id, let stages) = try SecretAnswer(outcome) else { throw .internalFailure }
            return Output(secret: SecretOutput(arn), versionID: id, stages: stages)
        }
    }
}
