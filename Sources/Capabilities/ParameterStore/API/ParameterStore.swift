package import API
internal import Secrets

extension Service {
    /// AWS Systems Manager's Parameter Store: see docs/reference/api.md#parameter-store.
    package static let parameterStore = Service(
        name: "ssm", format: .json(targetPrefix: "AmazonSSM."),
        operations: [
            GetParameter.self, GetParameters.self, GetParametersByPath.self, GetParameterHistory.self,
            DescribeParameters.self, PutParameter.self,
            DeleteParameter.self, DeleteParameters.self, LabelParameterVersion.self, UnlabelParameterVersion.self,
            AddTagsToResource.self,
            RemoveTagsFromResource.self, ListTagsForResource.self,
        ], writeMode: .optimistic, answersWritesEarly: true,
        recordedParameters: RecordedParameters(
            """
            Name Names WithDecryption Path Recursive MaxResults Overwrite Type Tier DataType KeyId Policies Labels ParameterVersion ResourceType
            ResourceId TagKeys
            """), secretMembers: ["Value"], requiredComponents: secretComponents, quotesWholeValues: true
    ).servingFailover()
}

/// Input constraints from the SSM API model.
enum ParameterShapes {
    static let name = StringShape(1...2_048)
    static let names = StringListShape(count: 1...ParameterCommand.countMax, element: name)
    static let labels = StringListShape(count: 1...ParameterCommand.countMax, element: StringShape(1...100))
    static let version = IntegerShape(width: .long)
    static let token = StringShape()
}
