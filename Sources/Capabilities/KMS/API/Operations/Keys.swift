internal import AuditRecords
internal import API
internal import JSON
internal import Keyring
internal import Policies
internal import State

/// Operations that create, describe and list keys (kms-api.md 5.1).
extension KMS {
    enum CreateKey: KMSOperation {
        static let keysPerAccountMax = 10_000

        struct Input: InputStructure {
            let policy: String?
            let skipsLockoutCheck: Bool
            let description: String?
            let tags: [TagInput]?
            let spec: String
            let usage: String?
            /// Whether the request asks for a multi-Region key, imported key material or a custom key store.
            let needsUnsupportedFeature: Bool

            init(reading members: inout Members) {
                policy = members.optional("Policy", KMSShapes.policy)
                skipsLockoutCheck = members.flag("BypassPolicyLockoutSafetyCheck")
                description = members.optional("Description", KMSShapes.description)
                tags = members.optional("Tags", KeyTagInput.listShape)?.map(\.tag)
                let specs = [
                    members.optional("KeySpec", KMSShapes.keySpec),
                    members.optional("CustomerMasterKeySpec", KMSShapes.keySpec),
                ]
                spec = specs.compactMap { $0 }.first { $0 != KMSShapes.symmetricDefault } ?? KMSShapes.symmetricDefault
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
                    conditionValues: [KeyPolicy.bypassConditionKey: .flag(input.skipsLockoutCheck)], tags: input.tags))
        }

        static func perform(_ input: Input, on _: Void, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            if input.tags?.isEmpty == false {
                try call.authorize(Action("kms:TagResource"), on: target(of: input, call))
            }
            try checkKeyType(input)
            let basis = try call.services.authorizer.permissions(of: call).basis
            let inventory = call.services.keys.inventory
            // The two default keys do not count against the limit.
            guard try inventory.keyCount(basis) - 2 < keysPerAccountMax else {
                throw APIError(
                    .limitExceeded,
                    "An account can have \(keysPerAccountMax) keys, those that are pending deletion included.")
            }
            var record = KeyRecord(
                id: .random(in: call.account), createdAt: call.now, policy: try KeyPolicy.storedForm(input.policy, call)
            )
            record.description = input.description ?? ""
            record.tags = try KeyTagInput.adding(input.tags ?? [], to: [])
            let key = try LoadedKey(record, basis: basis, in: inventory)
            if input.policy != nil, !input.skipsLockoutCheck { try KeyPolicy.checkLockout(of: key, call) }
            let changes = try call.store.runQuery { try key.record.withNewMaterial($0.keyring) }
            // The pending record must name the key, but the record of a failed attempt must not.
            call.record(key: .key(key.id))
            return try call.propose(changes, of: key, answer: key.metadataOutput).recover { error in
                call.state.audit?.add { $0 = $0.without(.resource) }
                throw error
            }
        }

        private static func checkKeyType(_ input: Input) throws(APIError) {
            guard !input.needsUnsupportedFeature else {
                throw .unsupportedByKMS("multi-Region keys, imported key material or custom key stores")
            }
            switch (input.spec == KMSShapes.symmetricDefault, input.usage) {
            case (true, nil), (true, "ENCRYPT_DECRYPT"?): break
            case (true, let usage?):
                throw APIError(.validation, "KeyUsage \(usage) is not compatible with KeySpec \(input.spec)")
            case (false, nil):
                throw APIError(
                    .validation,
                    "You must specify a KeyUsage value for all KMS keys except for symmetric encryption keys.")
            case (false, _?): throw .unsupportedByKMS("keys of another KeySpec than \(KMSShapes.symmetricDefault)")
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
        json.member("CurrentKeyMaterialId", record.newestGeneration.materialID)
        json.member("KeyManager", id.isAWSManaged ? "AWS" : "CUSTOMER")
        json.member("KeySpec", KMSShapes.symmetricDefault)
        json.member("CustomerMasterKeySpec", KMSShapes.symmetricDefault)
        json.member("KeyUsage", "ENCRYPT_DECRYPT")
        json.array("EncryptionAlgorithms", [KMSShapes.symmetricDefault]) { $0.string($1) }
        json.member("Origin", "AWS_KMS")
        json.member("MultiRegion", false)
    }
}
