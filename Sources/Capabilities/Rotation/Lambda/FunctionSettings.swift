internal import API
internal import AWSClient
internal import JSON
internal import State

/// The members that CreateFunction and UpdateFunctionConfiguration share (lambda-api.md 2.3). A nil member leaves the
/// setting unchanged.
struct FunctionSettings: InputStructure {
    static let environmentByteCountMax = 4_096
    private static let reservedVariables: Set<String> = [
        "AWS_ACCESS_KEY", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_REGION",
        "AWS_DEFAULT_REGION", "AWS_EXECUTION_ENV",
        "AWS_LAMBDA_RUNTIME_API", "AWS_LAMBDA_FUNCTION_NAME", "AWS_LAMBDA_FUNCTION_VERSION",
        "AWS_LAMBDA_FUNCTION_MEMORY_SIZE",
        "AWS_LAMBDA_LOG_GROUP_NAME", "AWS_LAMBDA_LOG_STREAM_NAME", "AWS_LAMBDA_INITIALIZATION_TYPE",
        "AWS_LAMBDA_MAX_CONCURRENCY",
        "LAMBDA_TASK_ROOT", "LAMBDA_RUNTIME_DIR",
    ]
    private static let runtimes = (9...14).map { "python3.\($0)" } + ["provided", "provided.al2", "provided.al2023"]
    private static let handlerShape = StringShape(
        1...128, pattern: ShapePattern(#"[^\s]+"#) { $0.allSatisfy { $0 > 0x20 } })

    private struct Environment: InputStructure {
        private static let nameCharacters = ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "_")
        private static let namePattern = ShapePattern("[a-zA-Z]([a-zA-Z0-9_])+") { bytes in
            bytes.count > 1 && bytes.allSatisfy(nameCharacters.contains) && Character(Unicode.Scalar(bytes[0])).isLetter
        }

        private static let shape = StringMapShape(key: StringShape(pattern: namePattern), value: StringShape())

        let variables: [String: String]

        init(reading members: inout Members) {
            variables = members.optional("Variables", Self.shape) ?? [:]
        }
    }

    let role: String?
    private let runtime: String?
    private let handler: String?
    private let description: String?
    private let timeoutSeconds: Int64?
    private let memoryMegabytes: Int64?
    private let environment: [String: String]?
    private let keyARN: String?
    private let inertSettings: InertSettings
    private let hasLayers: Bool
    private let isImage: Bool
    private let hasCodeSigning: Bool

    init(reading members: inout Members) {
        role = members.optional("Role", Shapes.roleARN)
        runtime = members.optional("Runtime", StringShape(1...64))
        handler = members.optional("Handler", Self.handlerShape)
        description = members.optional("Description", StringShape(0...256))
        timeoutSeconds = members.optional("Timeout", IntegerShape(range: 1...900))
        memoryMegabytes = members.optional("MemorySize", IntegerShape(range: 128...10_240))
        environment = members.optional("Environment", StructureShape(Environment.self))?.variables
        hasLayers = members.optional("Layers", StringListShape(element: StringShape()))?.isEmpty == false
        keyARN = members.optional("KMSKeyArn", StringShape(0...2_048))
        inertSettings = InertSettings(reading: &members)
        isImage = members.optional("PackageType", StringShape()) == "Image"
        hasCodeSigning = members.optional("CodeSigningConfigArn", StringShape())?.isEmpty == false
    }

    /// Setting a role requires `iam:PassRole`, since the caller can then act with that role's permissions.
    var requiredPermissions: [RequiredPermission] { [RequiredPermission("iam:PassRole", on: role)].compactMap { $0 } }

    func apply(to function: inout LambdaFunction, hasCode: Bool, _ call: Call) throws(APIError) {
        guard !hasLayers else {
            throw .invalidValue("This server has no layers. Put their files into the function's zip file.")
        }
        // Code signing is refused, because ignoring the setting would let the caller believe that only signed code
        // runs.
        guard !hasCodeSigning else {
            throw .invalidValue("This server checks no signatures of code. Leave CodeSigningConfigArn out.")
        }
        try inertSettings.checkSize()
        var content = function.content
        content.role = role ?? content.role
        content.runtime = runtime ?? content.runtime
        content.handler = handler ?? content.handler
        content.description = description ?? content.description
        content.timeoutSeconds = timeoutSeconds ?? content.timeoutSeconds
        content.memoryMegabytes = memoryMegabytes ?? content.memoryMegabytes
        content.inertSettings = inertSettings.merged(with: content.inertSettings)
        content.changedAt = call.epochMilliseconds
        if isImage, content.runtime.isEmpty { throw .noCode }
        try Self.checkRuntimeAndHandler(of: content, hasCode: hasCode)
        try Self.checkEnvironment(environment ?? [:])
        function.content = content
        try function.checkLoginShape(in: environment ?? content.environment)
        try function.setEnvironment(environment, keyARN: keyARN, call)
        if role != nil { _ = try FunctionRole(of: function, call) }
    }

    private static func checkRuntimeAndHandler(of content: LambdaFunction.Content, hasCode: Bool) throws(APIError) {
        guard !content.runtime.isEmpty, !content.handler.isEmpty else {
            throw .invalidValue(
                "Runtime and Handler are mandatory parameters for functions created with deployment packages.")
        }
        guard runtimes.contains(content.runtime) else {
            throw .invalidValue(
                "Value \(content.runtime) at 'runtime' failed to satisfy constraint: Member must satisfy enum value set: "
                    + "[\(runtimes.joined(separator: ", "))]")
        }
        guard content.handler.hasPrefix(BuiltInFunction.prefix) else {
            guard hasCode else { throw .noCode }
            return
        }
        let handlers = BuiltInFunction.allCases.map(\.handler)
        guard handlers.contains(content.handler) else {
            throw .invalidValue("The built-in handlers are \(handlers.joined(separator: ", ")).")
        }
    }

    private static func checkEnvironment(_ environment: [String: String]) throws(APIError) {
        let messagePrefix =
            "Lambda was unable to configure your environment variables because the environment variables you have provided"
        let reservedKeys = reservedVariables.intersection(environment.keys).sorted()
        guard reservedKeys.isEmpty else {
            throw .invalidValue(
                "\(messagePrefix) contains reserved keys that are currently not supported for modification. Reserved keys used in this request: "
                    + reservedKeys.joined(separator: ", "))
        }
        guard environment.reduce(0, { $0 + $1.key.utf8.count + $1.value.utf8.count }) <= environmentByteCountMax else {
            throw .invalidValue("\(messagePrefix) exceeded the 4KB limit.")
        }
        guard !environment.values.contains(where: { $0.utf8.contains(0) }) else {
            throw .invalidValue("\(messagePrefix) contain a NUL character.")
        }
    }
}

/// A JSON object whose values are strings.
struct StringMapShape: Shape {
    let key: StringShape
    let value: StringShape
    var count: ClosedRange<Int>?

    var placeholder: [String: String] { [:] }

    func read(_ object: JSONValue, at path: MemberPath, _ problems: inout Problems) -> [String: String]? {
        guard case .object(let members) = object else {
            problems.wrongType(TypeMismatch.structure(object))
            return nil
        }
        var texts: [String: String] = [:]
        problems.checkCount(members.count, count, shown: .hidden, at: path)
        for member in members.prefix(count?.upperBound ?? .max) {
            _ = key.read(.string(member.name), at: path, &problems)
            let text = value.read(member.value, at: path, &problems)
            // Insert only valid keys: hashing normalizes a string, which is slow for long non-ASCII ones.
            if key.isSatisfied(by: member.name) { texts[member.name] = text }
        }
        return texts
    }
}
