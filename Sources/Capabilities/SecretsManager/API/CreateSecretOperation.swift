internal import API
internal import Access
internal import JSON
internal import KMS
internal import Keyring
internal import Policies
internal import Replicas
internal import Secrets
internal import State

/// CreateSecret (behaviour 3.1).
enum CreateSecretOperation: Operation {
    static let name = "CreateSecret"
    static let cost = CostClass.light

    struct Input: InputStructure {
        let name: String
        let token: String?
        let description: String?
        let kmsKeyID: String?
        let value: SecretValueInput
        let tags: [TagInput]?
        let replicaRegions: [ReplicaRegion]?
        let forcesOverwrite: Bool?
        let type: String?
        let crossAccountPrimaryARN: String?

        init(reading members: inout Members) {
            name = members.required("Name", Shapes.name)
            token = members.optional("ClientRequestToken", Shapes.clientRequestToken)
            description = members.optional("Description", Shapes.description)
            kmsKeyID = members.optional("KmsKeyId", Shapes.kmsKeyID)
            value = SecretValueInput(reading: &members)
            tags = members.optional("Tags", TagInput.list)
            replicaRegions = members.optional("AddReplicaRegions", ReplicaRegion.listShape)
            forcesOverwrite = members.optional("ForceOverwriteReplicaSecret", BooleanShape())
            type = members.optional("Type", Shapes.type)
            crossAccountPrimaryARN = members.optional("CrossAccountPrimaryARN", Shapes.secretARN)
        }
    }

    struct Output: OutputStructure {
        let secret: SecretOutput
        /// Absent when no value was given.
        let versionID: String?
        /// Present only if the call requested replicas.
        var replicas: ReplicationStatus?

        func write(to json: inout JSONWriter) {
            secret.write(to: &json)
            if let versionID { json.member("VersionId", versionID) }
            replicas?.write(to: &json)
        }
    }

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        guard SecretName(input.name) != nil else { throw .invalidName }
        return .newSecret(input.name)
    }

    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? {
        switch key {
        case .known(.secretName): .text(input.name)
        case .known(.secretDescription): input.description.map { .text($0) }
        case .known(.kmsKeyID): input.kmsKeyID.map { .text($0) }
        case .known(.secretType): input.type.map { .text($0) }
        case .known(.addReplicaRegions): input.replicaRegions?.conditionValue
        case .known(.forceOverwriteReplicaSecret): input.forcesOverwrite.map { .flag($0) }
        // The requested tags count as the resource tags of the secret being created.
        case .resourceTag(let name): input.tags?.condition(.requestTag(name))
        default: input.tags?.condition(key)
        }
    }

    static func additionalPermissions(_ input: Input, _ call: Call) -> [RequiredPermission] {
        var permissions: [RequiredPermission] = []
        if input.tags?.isEmpty == false { permissions.append(RequiredPermission("secretsmanager:TagResource")) }
        if input.replicaRegions != nil {
            permissions.append(RequiredPermission("secretsmanager:ReplicateSecretToRegions"))
        }
        if input.crossAccountPrimaryARN != nil {
            permissions.append(RequiredPermission("secretsmanager:PutResourcePolicy"))
        }
        return permissions
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        guard let name = SecretName(input.name) else { throw .invalidName }
        let token = try requireToken(input.token)
        // Only AWS's own services create names with `!`, such as `rds!cluster-...`. Such names are still valid as a
        // SecretId (behaviour 2.3).
        guard !input.name.utf8.contains(UInt8(ascii: "!")) else { throw .nameNotForCallers }
        let value = try input.value.value()
        let replicas = try input.replicaRegions.map { regions throws(APIError) in
            try regions.replicaRequest(isForced: input.forcesOverwrite, call)
        }
        let primaryARN = try input.validatedPrimaryARN(hasValue: value != nil, call)
        let tags = try Tags.parse(input.tags ?? [])
        if let kmsKeyID = input.kmsKeyID { try KMSKeyID.check(kmsKeyID) }
        let secret = SecretReference(name: name, suffix: .random())
        return try resolveKey(named: input.kmsKeyID, for: secret, call).flatMap {
            key throws(APIError) -> Reply<Outcome> in
            if let primaryARN {
                return call.state.relying(on: key).propose(
                    .accountReplica(
                        .create(.init(secret: secret, kmsKeyID: input.kmsKeyID, tags: tags), primary: primaryARN)))
            }
            let material = try key?.material()
            let version = value.map {
                call.state.newVersion(token, $0, of: secret, under: material, by: call.principal.arn)
            }
            let command = Command.createSecret(
                .init(
                    secret: secret, description: input.description, kmsKeyID: input.kmsKeyID, tags: tags,
                    type: input.type, version: version),
                replicas: replicas)
            return call.state.relying(on: key).propose(command)
        }.flatMap { outcome throws(APIError) -> Reply<Outcome> in
            value == nil ? .now(outcome) : try hidingValueMatch(outcome, of: secret, input, call)
        }.flatMap { outcome throws(APIError) in
            let output = try Output(outcome)
            guard replicas != nil else { return .now(output) }
            return try call.replicationStatus(
                of: .local(SecretAddress(key: SecretKey(account: call.account, name: name)))
            ).map { status in
                Output(secret: output.secret, versionID: output.versionID, replicas: status)
            }
        }
    }

    /// Prevents CreateSecret from confirming guesses at a value. For an existing name, the call succeeds if the token
    /// and the value match a version, yet it was authorized without that secret's policy and tags. If those deny
    /// CreateSecret, the caller learns only that the name is taken.
    private static func hidingValueMatch(
        _ outcome: Outcome, of secret: SecretReference, _ input: Input, _ call: Call
    ) throws(APIError) -> Reply<Outcome> {
        if case .version(let arn, _, _)? = outcome.secretAnswer, arn.suffix == secret.suffix { return .now(outcome) }
        if case .failed(.accessChanged) = outcome { return .now(outcome) }
        let address = SecretAddress(key: SecretKey(account: call.account, name: secret.name))
        return try call.read { try $0.secrets.accessAttributes(of: address) }.map {
            attributes throws(APIError) -> Outcome in
            guard let attributes else { return outcome }
            let existingSecret = Resource.secret(
                .local(address), id: input.name, attributes: call.services.identities.attributes(of: attributes))
            let check = try call.services.authorizer.check(existingSecret, call) { condition($0, of: input) }
            return try check.isDenied(Action(call.endpoint.action))
                ? .failed(.secretAlreadyExists(secret.name)) : outcome
        }
    }

    /// Resolves the requested KMS key; nil for the default key.
    private static func resolveKey(named text: String?, for secret: SecretReference, _ call: Call) throws(APIError)
        -> Reply<
            LoadedKey?
        >
    {
        guard let text else { return .now(nil) }
        return try call.whenCurrent().map { call throws(APIError) in
            try call.validatedKey(named: text, for: call.state.arn(of: secret))
        }
    }
}

extension CreateSecretOperation.Output {
    /// Also UpdateSecret's response. The version ID is included only if the call created a version, or is a retry of a
    /// call that did.
    init(_ outcome: Outcome) throws(APIError) {
        switch try SecretAnswer(outcome) {
        case .secret(let arn): self.init(secret: SecretOutput(arn), versionID: nil)
        case .version(let arn, let id, _): self.init(secret: SecretOutput(arn), versionID: id.rawValue)
        case .deletion: throw .internalFailure
        }
    }
}

extension CreateSecretOperation.Input {
    /// Returns the ARN of the cross-account primary, if one is given. Its existence is not checked, and so not
    /// revealed.
    fileprivate func validatedPrimaryARN(hasValue: Bool, _ call: Call) throws(APIError) -> SecretARN? {
        guard let crossAccountPrimaryARN else { return nil }
        guard !hasValue, description == nil, replicaRegions == nil, type == nil else {
            throw APIError(
                .invalidParameter,
                "You can't specify SecretString, SecretBinary, Description, AddReplicaRegions, or Type with CrossAccountPrimaryARN."
            )
        }
        guard !DefaultKey.isIdentified(by: kmsKeyID) else {
            throw APIError(.invalidParameter, "A cross-account replica needs a customer managed KMS key in KmsKeyId.")
        }
        return try call.parseCrossAccountARN(
            crossAccountPrimaryARN, member: "CrossAccountPrimaryARN", excluding: call.account)
    }
}
