internal import AuditRecords
internal import API
internal import Crypto
internal import JSON
internal import Keyring
internal import Policies
internal import State

/// Operations that create, describe and list keys (kms-api.md 5.1).
extension KMS {
    enum CreateKey: KMSOperation {
        static let keysPerAccountMax = 10_000
        static let cost = CostClass.keyGeneration

        struct Input: InputStructure {
            let policy: String?
            let skipsLockoutCheck: Bool
            let description: String?
            let tags: [TagInput]?
            /// The distinct values of `KeySpec` and its older name.
            let specNames: Set<String>
            let usage: String?
            /// Whether the request asks for a multi-Region key, imported key material or a custom key store.
            let needsUnsupportedFeature: Bool
            /// The new private key, once it has been generated.
            var material: SecretBytes?

            var specName: String { specNames.min() ?? KMSShapes.symmetricDefault }

            init(reading members: inout Members) {
                policy = members.optional("Policy", KMSShapes.policy)
                skipsLockoutCheck = members.flag("BypassPolicyLockoutSafetyCheck")
                description = members.optional("Description", KMSShapes.description)
                tags = members.optional("Tags", KeyTagInput.listShape)?.map(\.tag)
                let specs = [
                    members.optional("KeySpec", KMSShapes.keySpec),
                    members.optional("CustomerMasterKeySpec", KMSShapes.keySpec),
                ]
                specNames = Set(specs.compactMap { $0 })
                usage = members.optional("KeyUsage", KMSShapes.keyUsage)
                let origin =
                    members.optional("Origin", KMSShapes.oneOf("AWS_KMS EXTERNAL AWS_CLOUDHSM EXTERNAL_KEY_STORE"))
                    ?? "AWS_KMS"
                needsUnsupportedFeature =
                    members.flag("MultiRegion") || origin != "AWS_KMS" || members.isPresent("CustomKeyStoreId")
                    || members.isPresent("XksKeyId")
            }
        }

        static func target(of input: Input, _ call: Call) -> AnyResource {
            AnyResource(
                use: KeyUse(
                    conditionValues: [KeyPolicy.bypassConditionKey: .flag(input.skipsLockoutCheck)],
                    spec: KeySpec(name: input.specName) ?? .symmetric, tags: input.tags))
        }

        static func preparation(of input: Input) -> Preparation<Input>? {
            guard input.material == nil, KeySpec(name: input.specName)?.usage == .signing else { return nil }
            return { call throws(APIError) in
                let spec = try newKey(input, call).record.spec
                return try call.offload {
                    var input = input
                    input.material = try spec.generateMaterial()
                    return input
                }
            }
        }

        static func perform(_ input: Input, on _: Void, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            let key = try newKey(input, call)
            let changes = try call.store.runQuery { try key.record.withNewMaterial($0.keyring, input.material) }
            // The pending record must name the key, but the record of a failed attempt must not.
            call.record(key: .key(key.id))
            return try call.propose(changes, of: key, answer: key.metadataOutput).recover { error in
                call.state.audit?.add { $0 = $0.without(.resource) }
                throw error
            }
        }

        /// Validates the request, and returns the key that it describes.
        private static func newKey(_ input: Input, _ call: Call) throws(APIError) -> LoadedKey {
            if input.tags?.isEmpty == false {
                try call.authorize(Action("kms:TagResource"), on: target(of: input, call))
            }
            let spec = try validatedSpec(input)
            let basis = try call.services.authorizer.permissions(of: call).basis
            let inventory = call.services.keys.inventory
            // The two default keys do not count against the limit.
            guard try inventory.keyCount(basis) - 2 < keysPerAccountMax else {
                throw APIError(
                    .limitExceeded,
                    "An account can have \(keysPerAccountMax) keys, those that are pending deletion included.")
            }
            var record = KeyRecord(
                id: .random(in: call.account), spec: spec, createdAt: call.now,
                policy: try KeyPolicy.storedForm(input.policy, call)
            )
            record.description = input.description ?? ""
            record.tags = try KeyTagInput.adding(input.tags ?? [], to: [])
            let key = try LoadedKey(record, basis: basis, in: inventory)
            if input.policy != nil, !input.skipsLockoutCheck { try KeyPolicy.checkLockout(of: key, call) }
            return key
        }

        private static func validatedSpec(_ input: Input) throws(APIError) -> KeySpec {
            guard !input.needsUnsupportedFeature else {
                throw .unsupportedByKMS("multi-Region keys, imported key material or custom key stores")
            }
            guard input.specNames.count <= 1 else {
                throw APIError(.validation, "KeySpec and CustomerMasterKeySpec differ. Specify only KeySpec.")
            }
            let spec = KeySpec(name: input.specName)
            guard let usage = input.usage ?? (spec == .symmetric ? KeyUsage.encryption.rawValue : nil) else {
                throw APIError(
                    .validation,
                    "You must specify a KeyUsage value for all KMS keys except for symmetric encryption keys.")
            }
            guard let spec else {
                let names = KeySpec.allCases.map(\.name).joined(separator: ", ")
                throw .unsupportedByKMS("the KeySpec \(input.specName). Choose one of \(names)")
            }
            switch (spec.material, usage) {
            case (_, spec.usage.rawValue): return spec
            // AWS has these combinations.
            case (.privateKey(.rsa), KeyUsage.encryption.rawValue), (.privateKey(.ecdsa), "KEY_AGREEMENT"):
                throw .unsupportedByKMS("the KeyUsage \(usage) for the KeySpec \(spec.name)")
            default: throw APIError(.validation, "KeyUsage \(usage) is not compatible with KeySpec \(spec.name)")
            }
        }
    }

    enum DescribeKey: KMSQuery {
        typealias Input = KeyInput

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, allowsAlias: true, call)
        }

        static func answer(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> ClosureOutput {
            key.metadataOutput
        }
    }

    enum ListKeys: KMSQuery {
        struct Input: InputStructure {
            private static let ownersShape = StringListShape(
                count: 0...2, element: StringShape(oneOf: ["SELF", "OTHER_ACCOUNTS_VIA_RAM"]))

            let paging: KMSPaging
            /// If false, the list is empty, since no key is shared through AWS's Resource Access Manager.
            let includesOwnKeys: Bool

            init(reading members: inout Members) {
                paging = KMSPaging(reading: &members)
                let owners = members.optional("ResourceOwners", Self.ownersShape) ?? []
                includesOwnKeys = owners.isEmpty || owners.contains("SELF")
            }
        }

        static func target(of input: Input, _ call: Call) -> AnyResource { AnyResource() }

        static func answer(_ input: Input, on _: Void, _ call: Call) throws(APIError) -> ClosureOutput {
            let window = try input.paging.window(of: "", defaultLimit: 100, call)
            let ids = try call.store.runQuery {
                input.includesOwnKeys
                    ? try $0.kms.keyUUIDs(of: call.account, after: window.after, limit: window.limit) : []
            }
            return try input.paging.page("Keys", ids, of: "", defaultLimit: 100, call, sortKey: \.self) { json, id in
                json.member("KeyId", id)
                json.member("KeyArn", call.services.scope.kmsARN(account: call.account, "key/" + id))
            }
        }
    }

    enum UpdateKeyDescription: KMSOperation {
        struct Input: InputStructure {
            let keyID: String
            let description: String

            init(reading members: inout Members) {
                keyID = members.required("KeyId", KMSShapes.keyID)
                description = members.required("Description", KMSShapes.description)
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            try key.requireNotPendingDeletion()
            return try call.proposeEdit(key) { $0.description = input.description }
        }
    }
}

extension LoadedKey {
    /// A response that contains only `KeyId`.
    var keyIDOutput: ClosureOutput { ClosureOutput { [arn] in $0.member("KeyId", arn) } }

    fileprivate var metadataOutput: ClosureOutput {
        ClosureOutput { json in json.object("KeyMetadata") { self.writeMetadata(to: &$0) } }
    }

    private func writeMetadata(to json: inout JSONWriter) {
        json.member("AWSAccountId", id.account.description)
        json.member("KeyId", id.uuid)
        json.member("Arn", arn)
        json.member("CreationDate", record.createdAt)
        json.member("Description", record.description)
        json.member("Enabled", record.state == .enabled)
        switch record.state {
        case .enabled: json.member("KeyState", "Enabled")
        case .disabled: json.member("KeyState", "Disabled")
        case .pendingDeletion(let date):
            json.member("KeyState", "PendingDeletion")
            json.member("DeletionDate", date)
        }
        if record.spec == .symmetric { json.member("CurrentKeyMaterialId", record.newestGeneration.materialID) }
        json.member("KeyManager", id.isAWSManaged ? "AWS" : "CUSTOMER")
        record.spec.write(to: &json)
        json.member("Origin", "AWS_KMS")
        json.member("MultiRegion", false)
    }
}
