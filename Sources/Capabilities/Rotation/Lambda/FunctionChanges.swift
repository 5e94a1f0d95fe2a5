internal import API
internal import Policies

private let architecturesShape = StringListShape(count: 1...1, element: StringShape(oneOf: ["x86_64", "arm64"]))
private let publishUnsupported = APIError.invalidValue("Functions have one version here, $LATEST. Leave Publish out.")

/// Supplies the condition key `iam:PassedToService`, with which policies restrict the services that a role may be
/// passed to.
private func passedToServiceCondition(_ key: ConditionKey) -> ContextValue? {
    key == .other("iam:passedtoservice") ? .text(FunctionRole.service) : nil
}

/// CreateFunction (lambda-api.md 2.3).
enum CreateFunction: FunctionOperation {
    static let name = "CreateFunction"
    static let cost = CostClass.upload
    static let route = RESTRoute("POST", "/2015-03-31/functions", status: 201)
    static let uploadedMember: (any UploadedMember.Type)? = UploadedZip.self

    struct Input: FunctionInput {
        let target: FunctionTarget
        let settings: FunctionSettings
        let code: FunctionCode
        let architecture: String?
        let tags: [String: String]
        let publishes: Bool

        init(reading members: inout Members) {
            target = FunctionTarget(reading: &members)
            settings = FunctionSettings(reading: &members)
            _ = members.required("Role", StringShape())
            code = members.required("Code", StructureShape(FunctionCode.self))
            architecture = members.optional("Architectures", architecturesShape)?.first
            tags = members.optional("Tags", TagFunction.tagsShape) ?? [:]
            publishes = members.flag("Publish")
        }
    }

    static func additionalPermissions(_ input: Input, _ call: Call) -> [RequiredPermission] {
        input.settings.requiredPermissions + (input.tags.isEmpty ? [] : [RequiredPermission("lambda:TagResource")])
    }

    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? {
        passedToServiceCondition(key) ?? input.tags.condition(key)
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<LambdaFunction> {
        let arn = call.functionARN
        guard arn.qualifier == nil, StringShape(1...64, pattern: FunctionARN.namePattern).isSatisfied(by: arn.key.name)
        else {
            throw .invalidFunctionName(input.target.name)
        }
        guard !input.publishes else { throw publishUnsupported }
        return try input.code.validated(call).flatMap { code throws(APIError) in try create(input, code, call) }.map {
            $0.withEnvironmentVisible(to: call)
        }
    }

    private static func create(_ input: Input, _ code: FunctionCode.ValidatedZip, _ call: Call) throws(APIError)
        -> Reply<
            LambdaFunction
        >
    {
        let arn = call.functionARN
        return try call.read { try $0.functions.function(arn) }.flatMap { existing throws(APIError) in
            guard existing == nil else { throw APIError(.lambda(.conflict), "Function already exist: \(arn.key.name)") }
            var function = LambdaFunction(arn)
            try input.settings.apply(to: &function, hasCode: input.code.zip != nil, call)
            try function.addTags(input.tags)
            if let architecture = input.architecture { function.content.architecture = architecture }
            return try FunctionCode.upload(code, call) { [function] attachCode throws(APIError) in
                var function = function
                attachCode(&function)
                return try call.propose(.putFunction(name: arn.key.name, expectedRevision: nil, function.stored)).map {
                    [function] _ in
                    function
                }
            }
        }
    }
}

/// UpdateFunctionCode (lambda-api.md 2.5).
enum UpdateFunctionCode: FunctionOperation {
    static let name = "UpdateFunctionCode"
    static let cost = CostClass.upload
    static let route = RESTRoute("PUT", "/2015-03-31/functions/{FunctionName}/code")
    static let uploadedMember: (any UploadedMember.Type)? = UploadedZip.self

    struct Input: FunctionInput {
        let target: FunctionTarget
        let code: FunctionCode
        let architecture: String?
        let revision: String?
        let publishes: Bool
        let isDryRun: Bool

        init(reading members: inout Members) {
            target = FunctionTarget(reading: &members)
            code = FunctionCode(reading: &members)
            architecture = members.optional("Architectures", architecturesShape)?.first
            revision = members.optional("RevisionId", StringShape())
            publishes = members.flag("Publish")
            isDryRun = members.flag("DryRun")
        }
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<LambdaFunction> {
        guard !input.publishes else { throw publishUnsupported }
        guard input.code.zip != nil else { throw .noCode }
        return try input.code.validated(call).flatMap { code throws(APIError) in try update(input, code, call) }.map {
            $0.withEnvironmentVisible(to: call)
        }
    }

    private static func update(_ input: Input, _ code: FunctionCode.ValidatedZip, _ call: Call) throws(APIError)
        -> Reply<
            LambdaFunction
        >
    {
        try call.function().flatMap { function throws(APIError) in
            try function.check(revision: input.revision)
            if input.isDryRun { return .now(function) }
            return try FunctionCode.upload(code, call) { attachCode throws(APIError) in
                try call.updateFunction(ifRevision: input.revision) { function in
                    attachCode(&function)
                    if let architecture = input.architecture { function.content.architecture = architecture }
                }
            }
        }
    }
}

/// UpdateFunctionConfiguration (lambda-api.md 2.5).
enum UpdateFunctionConfiguration: FunctionOperation {
    static let name = "UpdateFunctionConfiguration"
    static let route = RESTRoute("PUT", "/2015-03-31/functions/{FunctionName}/configuration")

    struct Input: FunctionInput {
        let target: FunctionTarget
        let settings: FunctionSettings
        let revision: String?

        init(reading members: inout Members) {
            target = FunctionTarget(reading: &members)
            settings = FunctionSettings(reading: &members)
            revision = members.optional("RevisionId", StringShape())
        }
    }

    static func additionalPermissions(_ input: Input, _ call: Call) -> [RequiredPermission] {
        input.settings.requiredPermissions
    }

    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? { passedToServiceCondition(key) }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<LambdaFunction> {
        try call.updateFunction(ifRevision: input.revision) { function throws(APIError) in
            try input.settings.apply(to: &function, hasCode: function.code != nil, call)
        }.map { $0.withEnvironmentVisible(to: call) }
    }
}

/// DeleteFunction. Rotations that use the function fail afterwards, with an error that says so.
enum DeleteFunction: FunctionOperation {
    static let name = "DeleteFunction"
    static let answersEarly = true
    static let route = RESTRoute("DELETE", "/2015-03-31/functions/{FunctionName}", status: 204)

    static func run(_ input: FunctionTarget, _ call: Call) throws(APIError) -> Reply<NoOutput> {
        guard call.functionARN.qualifier != FunctionARN.latest else {
            throw .invalidValue("$LATEST version cannot be deleted without deleting the function.")
        }
        return try call.function().flatMap { function throws(APIError) in
            try call.propose(.putFunction(name: function.arn.key.name, expectedRevision: function.revision, nil)).map {
                _ in
                NoOutput()
            }
        }
    }
}
