package import API
internal import Secrets

extension Service {
    /// The Secrets Manager operations that deal only with rotation.
    package static let rotationOperations: [any Operation.Type] = [RotateSecret.self, CancelRotateSecret.self]

    /// Rotation's part of the service `conclave`: operations that AWS does not have, for operators who inspect rotation
    /// steps and for runners.
    static let conclaveRotation = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."),
        operations: [
            ListRotations.self, DescribeRotation.self, RetryRotation.self, AbandonRotation.self, TestRotation.self,
            DescribeRotationSchedule.self, PlanRotation.self, BindLogin.self, DescribeFunctionRole.self,
            ListRunners.self, ReceiveInvocations.self, GetFunctionCode.self, CompleteInvocation.self,
        ],
        writeMode: .afterBarrier,
        recordedParameters: RecordedParameters(
            "AdminSecretId ClientRequestToken CodeSha256 FunctionName IsError MaxResults Runner SecretId"),
        secretMembers: Shapes.secretMembers,
        requiredComponents: secretComponents + [FunctionSessions.self, RunnerRegistry.self]
    ).servingFailover(except: [
        DescribeFunctionRole.self, ListRunners.self, ReceiveInvocations.self, GetFunctionCode.self,
        CompleteInvocation.self,
    ])
}
