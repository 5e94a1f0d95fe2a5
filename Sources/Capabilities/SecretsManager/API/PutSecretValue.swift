internal import API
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
        let value: SecretValueInput
        let stages: [String]?
        let rotationToken: SecretBytes?

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            token = members.optional("ClientRequestToken", Shapes.clientRequestToken)
            value = SecretValueInput(reading: &members)
            stages = members.optional("VersionStages", Shapes.versionStages)
            rotationToken = members.optional("RotationToken", Shapes.rotationToken)
        }
    }

    struct Output: OutputStructure {
        let secret: SecretOutput
        let versionID: VersionID
        /// The labels that the version has now.
        let stages: [StagingLabel]

        func write(to json: inout JSONWriter) {
            secret.write(to: &json)
            json.member("VersionId", versionID.rawValue)
            if !stages.isEmpty { json.member("VersionStages", texts: stages) }
        }
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<Output> {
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
