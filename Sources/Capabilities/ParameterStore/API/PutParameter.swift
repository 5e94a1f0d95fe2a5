internal import API
internal import Access
internal import AuditRecords
internal import Crypto
internal import JSON
internal import KMS
internal import Keyring
internal import LMDB
internal import Policies
internal import Secrets
internal import State

/// Creates a parameter or adds a new version to it.
enum PutParameter: Operation {
    static let name = "PutParameter"
    static let cost = CostClass.query
    static let isOneProposal = true
    /// Maximum attempts during concurrent changes to the parameter's settings.
    private static let attemptsMax = 8

    struct Input: InputStructure {
        private static let valueShape = SecretTextShape(length: 1...Int.max)
        private static let textShape = StringShape(0...1_024)
        private static let typeShape = StringShape(oneOf: ["SecureString", "StringList", "String"])
        private static let tierShape = StringShape(oneOf: ["Standard", "Advanced", "Intelligent-Tiering"])
        private static let keyIDShape = StringShape(
            1...256,
            pattern: ShapePattern(
                "^([a-zA-Z0-9:/_-]+)$", of: ASCIICharacterSet(ASCIICharacterSet.alphanumerics + ":/_-")))

        let name: String
        let description: String?
        let value: SecretBytes
        let type: String?
        let keyID: String?
        let overwrites: Bool
        let allowedPattern: String?
        let tags: [ParameterTagInput]
        let tier: String?
        let policies: String?
        let dataType: String?

        init(reading members: inout Members) {
            name = members.required("Name", ParameterShapes.name)
            description = members.optional("Description", Self.textShape)
            value = members.required("Value", Self.valueShape)
            type = members.optional("Type", Self.typeShape)
            keyID = members.optional("KeyId", Self.keyIDShape)
            overwrites = members.flag("Overwrite")
            allowedPattern = members.optional("AllowedPattern", Self.textShape)
            tags = members.optional("Tags", ParameterTagInput.listShape) ?? []
            tier = members.optional("Tier", Self.tierShape)
            policies = members.optional("Policies", StringShape(1...4_096))
            dataType = members.optional("DataType", StringShape(0...128))
        }
    }

    struct Output: OutputStructure {
        let version: Int64
        let tier: ParameterTier

        func write(to json: inout JSONWriter) {
            json.member("Tier", tier.name)
            json.member("Version", version)
        }
    }

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        .parameter(try ParameterID(new: input.name, call))
    }
    static func additionalPermissions(_ input: Input, _ call: Call) -> [RequiredPermission] {
        input.tags.isEmpty ? [] : [RequiredPermission("ssm:AddTagsToResource")]
    }

    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? {
        switch key {
        case .overwrite: .flag(input.overwrites)
        case .policies: .flag(input.policies != nil)
        default: input.tags.isEmpty ? nil : input.tags.condition(key)
        }
    }

    /// The first attempt uses this node's state without a read barrier, since `apply` detects if that state was stale.
    /// Only a failed attempt waits for the latest state.
    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        guard let id = call.parameterIDs.first else { throw .internalFailure }
        let request = try PutRequest(input, id, now: call.now)
        call.record(tags: request.tags)
        return try attempt(request, call, attemptsLeft: attemptsMax)
    }

    private static func attempt(_ request: PutRequest, _ call: Call, attemptsLeft: Int) throws(APIError) -> Reply<
        Output
    > {
        let hasLatestState =
            attemptsLeft < attemptsMax || call.state.isCurrent && call.services.state.applier.isEverythingVisible
        @Sendable func retry() throws(APIError) -> Reply<Output> {
            // Intelligent-Tiering depends on the account's counts, which a write to any of its parameters can change.
            let upToDateCall =
                if request.tier == .intelligent {
                    try call.whenCurrent().flatMap { call throws(APIError) in try call.read { _ in call } }
                } else {
                    try call.whenVisible([request.id.resource])
                }
            return try upToDateCall.flatMap { call throws(APIError) in
                try attempt(request, call, attemptsLeft: attemptsLeft - 1)
            }
        }
        // The permit does not cover the check for a Deny on deletion, so that check needs the latest state.
        guard hasLatestState || !request.setsExpiration else { return try retry() }
        return try Reply.result { () throws(APIError) in try buildCommand(request, call, hasLatestState: hasLatestState)
        }.flatMap {
            buildResult throws(APIError) in
            guard hasLatestState || (try? buildResult.get()) != nil else { return try retry() }
            let (put, key) = try buildResult.get()
            return try call.propose(.put(put), by: call.state.relying(on: key)).flatMap { result throws(APIError) in
                switch result {
                case .success(let answer):
                    guard case .version(let version)? = answer else { throw .internalFailure }
                    if let key { call.record(key: .key(key.id)) }
                    return .now(Output(version: version, tier: put.settings.tier))
                case .failure(let failure):
                    let isOutdated =
                        failure == .outdated || failure == .tierIsFull(.standard) && request.tier == .intelligent
                    guard isOutdated, attemptsLeft > 1 else { throw failure.apiError(about: request.id.name) }
                    return try retry()
                }
            }
        }
    }

    /// Validates the value against its new settings, and encrypts it.
    private static func buildCommand(_ request: PutRequest, _ call: Call, hasLatestState: Bool) throws(APIError)
        -> Reply<(ParameterCommand.Put, LoadedKey?)>
    {
        let permissions = try call.services.authorizer.permissions(of: call)
        let (existingRecord, counts) = try readExisting(request, call)
        let previousSettings = existingRecord?.currentVersion.settings
        let settings = try request.settings(after: previousSettings, counts)
        if request.setsExpiration {
            try requireNoDenyOfDeletion(request.id, tags: existingRecord?.tags ?? request.tags, permissions, call)
        }
        if let existingRecord, try call.removesProtection(of: existingRecord, by: request, settings) {
            // `apply` checks the previous settings, but the permit may not cover the tags that this decision reads.
            guard hasLatestState else { throw .accessChanged }
            try call.authorizeRemovingProtection(of: existingRecord) { condition($0, of: request.input) }
        }
        return try validateValue(request, settings, replacing: existingRecord, call).map { _ throws(APIError) in
            let arn = request.id.arn(in: call.services.scope)
            var key: (key: LoadedKey, material: KeyMaterial)?
            if let text = settings.keyID, let name = try call.parameterKey(named: text) {
                key = try call.material(of: name, nil, for: settings.keyAction, parameter: arn, permissions)
            }
            let put = ParameterCommand.Put(
                id: request.id, overwrites: request.input.overwrites, previousSettings: previousSettings,
                settings: settings,
                value: ParameterValue(
                    encrypting: request.input.value, for: arn, at: call.now, under: key?.material, call.store.keyring),
                author: call.principal.arn, description: request.input.description, policies: request.policies,
                tags: request.tags)
            return (put, key?.key)
        }
    }

    /// Reads the parameter and, for Intelligent-Tiering, the account's counts.
    private static func readExisting(_ request: PutRequest, _ call: Call) throws(APIError) -> (
        ParameterRecord?, ParameterCounts
    ) {
        let (existingRecord, counts) = try call.store.runQuery { store in
            try store.environment.read { txn in
                let counts =
                    request.tier == .intelligent
                    ? try store.parameters.counts(of: call.account, in: txn) : ParameterCounts()
                return (try store.parameters.parameter(request.id, in: txn), counts)
            }
        }
        // Fail if the tags have changed since the call was authorized, because an error from here on could reveal a
        // parameter that the caller may no longer access.
        if let authorizedFingerprint = call.state.permit?.resourceFingerprint,
            authorizedFingerprint != Digest(tagsOfParameters: [existingRecord?.tags ?? []])
        {
            throw .accessChanged
        }
        return (existingRecord, counts)
    }

    private static func validateValue(
        _ request: PutRequest, _ settings: ParameterSettings, replacing existingRecord: ParameterRecord?, _ call: Call
    ) throws(APIError) -> Reply<Void> {
        let previousSettings = existingRecord?.currentVersion.settings
        let isListWithSamePattern =
            settings.type == .stringList && previousSettings?.type == .stringList
            && previousSettings?.allowedPattern == settings.allowedPattern
        @Sendable func validate() throws {
            let previousList =
                isListWithSamePattern
                ? try existingRecord?.currentVersion.plaintext(
                    of: request.id.arn(in: call.services.scope), under: nil, call.store.keyring) : nil
            try settings.validate(request.input.value, previousList: previousList)
        }
        return settings.needsValueCheck ? try call.offload(validate) : .now(())
    }

    /// An Expiration policy deletes the parameter with all its versions. AWS requires no delete permission for that, so
    /// only an explicit Deny is enforced.
    private static func requireNoDenyOfDeletion(
        _ id: ParameterID, tags: [Tag], _ permissions: CallerPermissions, _ call: Call
    )
        throws(APIError)
    {
        let check = try AccessCheck(call, permissions, on: .capability(ParameterResource([id], tags: tags))) { _ in nil
        }
        for action in Action.deletions where try check.isDenied(action) {
            throw APIError(
                .accessDenied,
                "\(try check.refusal(of: action) ?? ""). An Expiration policy would delete the parameter.")
        }
    }
}
