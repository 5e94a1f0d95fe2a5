internal import API
internal import JSON

/// The function settings that concern AWS's infrastructure, such as network, file systems, tracing and logs. They have
/// no effect here, but are stored and returned so that Terraform sees no drift.
///
/// Nil means AWS's default or, in a request, no change. These settings are part of a function's stored row, so a later
/// release may only add optional members.
struct InertSettings: Codable, InputStructure {
    /// AWS's patterns are not checked, because a stack that is applied here has no real subnets, queues or file systems
    /// to name.
    private static let idShape = StringShape(0...256)
    private static let arnShape = StringShape(0...2_048)
    /// AWS's size limit for `ImageConfig`.
    private static let imageByteCountMax = 16 << 10

    struct Network: Codable, InputStructure {
        let subnets: [String]
        let securityGroups: [String]
        let allowsIPv6: Bool

        init(reading members: inout Members) {
            subnets =
                members.optional("SubnetIds", StringListShape(count: 0...16, element: InertSettings.idShape)) ?? []
            securityGroups =
                members.optional("SecurityGroupIds", StringListShape(count: 0...5, element: InertSettings.idShape))
                ?? []
            allowsIPv6 = members.flag("Ipv6AllowedForDualStack")
        }
    }

    struct FileSystem: Codable, InputStructure, OutputStructure {
        let arn: String
        let mountPath: String

        init(reading members: inout Members) {
            arn = members.required("Arn", InertSettings.arnShape)
            mountPath = members.required("LocalMountPath", StringShape(0...160))
        }

        func write(to json: inout JSONWriter) {
            json.member("Arn", arn)
            json.member("LocalMountPath", mountPath)
        }
    }

    struct Logging: Codable, InputStructure {
        let format: String?
        let applicationLevel: String?
        let systemLevel: String?
        let group: String?

        init(reading members: inout Members) {
            format = members.optional("LogFormat", StringShape(oneOf: ["JSON", "Text"]))
            applicationLevel = members.optional(
                "ApplicationLogLevel", StringShape(oneOf: ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"]))
            systemLevel = members.optional("SystemLogLevel", StringShape(oneOf: ["DEBUG", "INFO", "WARN"]))
            group = members.optional("LogGroup", StringShape(0...512))
        }
    }

    struct Image: Codable, InputStructure, OutputStructure {
        let entryPoint: [String]
        let command: [String]
        let directory: String

        var byteCount: Int { (entryPoint + command + [directory]).reduce(0) { $0 + $1.utf8.count } }

        init(reading members: inout Members) {
            let argumentsShape = StringListShape(count: 0...1_500, element: StringShape())
            entryPoint = members.optional("EntryPoint", argumentsShape) ?? []
            command = members.optional("Command", argumentsShape) ?? []
            directory = members.optional("WorkingDirectory", StringShape(0...1_000)) ?? ""
        }

        func write(to json: inout JSONWriter) {
            if !entryPoint.isEmpty { json.array("EntryPoint", entryPoint) { $0.string($1) } }
            if !command.isEmpty { json.array("Command", command) { $0.string($1) } }
            if !directory.isEmpty { json.member("WorkingDirectory", directory) }
        }
    }

    struct Durability: Codable, InputStructure, OutputStructure {
        let keyARN: String
        let retentionDays: Int64?
        let timeoutSeconds: Int64?

        var isEmpty: Bool { keyARN.isEmpty && retentionDays == nil && timeoutSeconds == nil }

        init(reading members: inout Members) {
            keyARN = members.optional("KMSKeyArn", InertSettings.arnShape) ?? ""
            retentionDays = members.optional("RetentionPeriodInDays", IntegerShape())
            timeoutSeconds = members.optional("ExecutionTimeout", IntegerShape())
        }

        func write(to json: inout JSONWriter) {
            if !keyARN.isEmpty { json.member("KMSKeyArn", keyARN) }
            if let retentionDays { json.member("RetentionPeriodInDays", retentionDays) }
            if let timeoutSeconds { json.member("ExecutionTimeout", timeoutSeconds) }
        }
    }

    struct Capacity: Codable, InputStructure, OutputStructure {
        let provider: String
        let concurrency: Int64?
        /// A JSON number, as the caller wrote it.
        let gibibytesPerCPU: String?

        init(reading members: inout Members) {
            provider = members.optional("CapacityProviderArn", InertSettings.arnShape) ?? ""
            concurrency = members.optional("PerExecutionEnvironmentMaxConcurrency", IntegerShape())
            gibibytesPerCPU = members.optional("ExecutionEnvironmentMemoryGiBPerVCpu", NumberTextShape())
        }

        func write(to json: inout JSONWriter) {
            json.member("CapacityProviderArn", provider)
            if let concurrency { json.member("PerExecutionEnvironmentMaxConcurrency", concurrency) }
            guard let gibibytesPerCPU else { return }
            json.name("ExecutionEnvironmentMemoryGiBPerVCpu")
            json.value(json: gibibytesPerCPU)
        }
    }

    struct CustomRuntime: Codable, InputStructure, OutputStructure {
        let arn: String
        let alias: String

        init(reading members: inout Members) {
            arn = members.optional("RuntimeArn", InertSettings.arnShape) ?? ""
            alias = members.optional("RuntimeAlias", InertSettings.idShape) ?? ""
        }

        func write(to json: inout JSONWriter) {
            if !arn.isEmpty { json.member("RuntimeArn", arn) }
            if !alias.isEmpty { json.member("RuntimeAlias", alias) }
        }
    }

    private var network: Network?
    private var fileSystems: [FileSystem]?
    private var logging: Logging?
    /// Empty if there is no dead-letter target.
    private var deadLetterTarget: String?
    private var tracingMode: String?
    private var storageMegabytes: Int64?
    private var snapStart: String?
    private var tenantIsolation: String?
    private var image: Image?
    private var durability: Durability?
    private var capacity: Capacity?
    private var customRuntime: CustomRuntime?
    /// 0 if there is no accelerator.
    private var acceleratorMemory: Int64?

    init(reading members: inout Members) {
        network = members.optional("VpcConfig", StructureShape(Network.self))
        fileSystems = members.optional("FileSystemConfigs", StructureListShape(FileSystem.self, count: 0...1))
        logging = members.optional("LoggingConfig", StructureShape(Logging.self))
        deadLetterTarget = members.optional("DeadLetterConfig", WrappedShape("TargetArn", Self.arnShape, default: ""))
        tracingMode = members.optional(
            "TracingConfig",
            WrappedShape("Mode", StringShape(oneOf: ["Active", "PassThrough"]), default: "PassThrough"))
        storageMegabytes = members.optional(
            "EphemeralStorage", WrappedShape("Size", IntegerShape(range: 512...32_768), default: 512))
        snapStart = members.optional(
            "SnapStart", WrappedShape("ApplyOn", StringShape(oneOf: ["PublishedVersions", "None"]), default: "None"))
        tenantIsolation = members.optional(
            "TenancyConfig", WrappedShape("TenantIsolationMode", StringShape(oneOf: ["PER_TENANT"]), default: ""))
        image = members.optional("ImageConfig", StructureShape(Image.self))
        durability = members.optional("DurableConfig", StructureShape(Durability.self))
        let capacityShape = WrappedShape(
            "LambdaManagedInstancesCapacityProviderConfig", StructureShape(Capacity.self), default: Capacity.placeholder
        )
        capacity = members.optional("CapacityProviderConfig", capacityShape)
        customRuntime = members.optional("RuntimeConfig", StructureShape(CustomRuntime.self))
        acceleratorMemory = members.optional(
            "AcceleratorConfig", WrappedShape("AcceleratorMemorySize", IntegerShape(), default: 0))
    }

    /// Checks the size of `ImageConfig`. All other settings are bounded by their shapes.
    func checkSize() throws(APIError) {
        guard image?.byteCount ?? 0 <= Self.imageByteCountMax else {
            throw .invalidValue("ImageConfig may have 16 KiB at most.")
        }
    }

    /// Returns these settings, with the values from `old` for those that the request omitted.
    func merged(with old: InertSettings?) -> InertSettings {
        var result = self
        result.network = network ?? old?.network
        result.fileSystems = fileSystems ?? old?.fileSystems
        result.logging = logging ?? old?.logging
        result.deadLetterTarget = deadLetterTarget ?? old?.deadLetterTarget
        result.tracingMode = tracingMode ?? old?.tracingMode
        result.storageMegabytes = storageMegabytes ?? old?.storageMegabytes
        result.snapStart = snapStart ?? old?.snapStart
        result.tenantIsolation = tenantIsolation ?? old?.tenantIsolation
        result.image = image ?? old?.image
        result.durability = durability ?? old?.durability
        result.capacity = capacity ?? old?.capacity
        result.customRuntime = customRuntime ?? old?.customRuntime
        result.acceleratorMemory = acceleratorMemory ?? old?.acceleratorMemory
        return result
    }

    /// Writes these settings as members of `FunctionConfiguration`.
    func write(ofFunction name: String, to json: inout JSONWriter) {
        if let network, !network.subnets.isEmpty || !network.securityGroups.isEmpty {
            json.object("VpcConfig") { json in
                json.array("SubnetIds", network.subnets) { $0.string($1) }
                json.array("SecurityGroupIds", network.securityGroups) { $0.string($1) }
                json.member("VpcId", "")
                json.member("Ipv6AllowedForDualStack", network.allowsIPv6)
            }
            // Users rely on security groups for isolation, and the API has no member for warnings.
            json.member("StateReason", "VpcConfig has no effect: the function uses the network of its runner.")
        }
        if let fileSystems, !fileSystems.isEmpty { json.member("FileSystemConfigs", objects: fileSystems) }
        if let deadLetterTarget, !deadLetterTarget.isEmpty {
            json.member("DeadLetterConfig", ["TargetArn": deadLetterTarget])
        }
        if let tenantIsolation, !tenantIsolation.isEmpty {
            json.member("TenancyConfig", ["TenantIsolationMode": tenantIsolation])
        }
        if let image, image.byteCount > 0 {
            json.object("ImageConfigResponse") { $0.object("ImageConfig") { image.write(to: &$0) } }
        }
        if let durability, !durability.isEmpty { json.object("DurableConfig") { durability.write(to: &$0) } }
        if let capacity, !capacity.provider.isEmpty {
            json.object("CapacityProviderConfig") {
                $0.object("LambdaManagedInstancesCapacityProviderConfig") { capacity.write(to: &$0) }
            }
        }
        if let runtime = customRuntime, !runtime.arn.isEmpty || !runtime.alias.isEmpty {
            json.object("RuntimeConfig") { runtime.write(to: &$0) }
        }
        if let memory = acceleratorMemory, memory != 0 {
            json.object("AcceleratorConfig") { $0.member("AcceleratorMemorySize", memory) }
        }
        json.member("TracingConfig", ["Mode": tracingMode ?? "PassThrough"])
        json.object("EphemeralStorage") { $0.member("Size", storageMegabytes ?? 512) }
        json.member("SnapStart", ["ApplyOn": snapStart ?? "None", "OptimizationStatus": "Off"])
        let defaultLevel = logging?.format == "JSON" ? "INFO" : nil
        json.object("LoggingConfig") { json in
            json.member("LogFormat", logging?.format ?? "Text")
            if let level = logging?.applicationLevel ?? defaultLevel { json.member("ApplicationLogLevel", level) }
            if let level = logging?.systemLevel ?? defaultLevel { json.member("SystemLogLevel", level) }
            json.member("LogGroup", logging?.group.flatMap { $0.isEmpty ? nil : $0 } ?? "/aws/lambda/\(name)")
        }
    }
}

/// Any JSON number that fits into a `Double`, kept as its original text.
private struct NumberTextShape: Shape {
    var placeholder: String { "0" }

    func read(_ value: JSONValue, at path: MemberPath, _ problems: inout Problems) -> String? {
        guard case .number(let number) = value, number.text.utf8.count <= 32, Double(number.text)?.isFinite == true
        else {
            problems.wrongType(TypeMismatch.scalar(value, as: "a Double"))
            return nil
        }
        return number.text
    }
}

/// A structure with a single member, read as that member's value.
private struct WrappedShape<Content: Shape>: Shape {
    private let name: String
    private let content: Content
    /// The shape's placeholder, which is also the value of a structure that lacks the member.
    let placeholder: Content.Value

    init(_ name: String, _ content: Content, default value: Content.Value) {
        self.name = name
        self.content = content
        placeholder = value
    }

    func read(_ value: JSONValue, at path: MemberPath, _ problems: inout Problems) -> Content.Value? {
        guard case .object = value else {
            problems.wrongType(TypeMismatch.structure(value))
            return nil
        }
        var members = Members(value, prefix: path.inside)
        members.adopt(problems)
        defer { problems = members.problems }
        return members.optional(name, content) ?? placeholder
    }
}
