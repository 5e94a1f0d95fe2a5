internal import API
internal import JSON

/// Alias operations (kms-api.md section 8). A change needs permission on the alias and on each key that it affects.
extension KMS {
    package static let reservedAliasPrefix = "alias/aws/"
    static let aliasesPerKeyMax = 50
    static let aliasesPerAccountMax = 10_000

    enum CreateAlias: KMSOperation {
        struct Input: InputStructure {
            let name: String
            let targetKeyID: String

            init(reading members: inout Members) {
                name = members.required("AliasName", KMSShapes.name)
                targetKeyID = members.required("TargetKeyId", KMSShapes.keyID)
            }

            /// The key that the alias will point to.
            fileprivate func targetKey(_ call: Call) throws(APIError) -> NamedKey {
                guard try call.keyName(targetKeyID).aliasName == nil else {
                    throw APIError(.validation, "Aliases must refer to keys. Not aliases")
                }
                return try NamedKey(targetKeyID, call)
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey { try input.targetKey(call) }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            try key.requireRoom(forAlias: input.name)
            guard try call.authorize(on: try NamedAlias(input.name)) == nil else {
                throw APIError(
                    .kms(.alreadyExists), "An alias with the name \(call.arn(ofAlias: input.name)) already exists")
            }
            // The count includes the aliases of the two default keys.
            guard try call.services.keys.inventory.aliasCount(key.basis) <= aliasesPerAccountMax + 1 else {
                throw APIError(.limitExceeded, "An account can have \(aliasesPerAccountMax) aliases.")
            }
            return try call.propose(
                [.alias(KeyAlias(name: input.name, key: key.id, createdAt: call.now, changedAt: call.now))], of: key)
        }
    }

    enum UpdateAlias: KMSOperation {
        typealias Input = CreateAlias.Input

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedAlias { try NamedAlias(input.name) }

        static func perform(_ input: Input, on alias: KeyAlias?, _ call: Call) throws(APIError) -> Reply<ClosureOutput>
        {
            guard let existingAlias = alias else { throw call.aliasNotFound(input.name) }
            let usage = try call.authorize(on: try NamedKey(existingAlias.key.uuid, call)).record.spec.usage
            let key = try call.authorize(on: try input.targetKey(call))
            guard key.record.spec.usage == usage else {
                throw APIError(
                    .validation,
                    "\(input.name) can only move to a key whose usage is \(usage.rawValue), like that of its current key."
                )
            }
            try key.requireRoom(forAlias: input.name)
            return try call.propose(
                [
                    .alias(
                        KeyAlias(
                            name: existingAlias.name, key: key.id, createdAt: existingAlias.createdAt,
                            changedAt: call.now))
                ], of: key)
        }
    }

    enum DeleteAlias: KMSOperation {
        struct Input: InputStructure {
            let name: String

            init(reading members: inout Members) { name = members.required("AliasName", KMSShapes.name) }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedAlias { try NamedAlias(input.name) }

        static func perform(_ input: Input, on alias: KeyAlias?, _ call: Call) throws(APIError) -> Reply<ClosureOutput>
        {
            guard let alias else { throw call.aliasNotFound(input.name) }
            return try call.propose(
                [.removeAlias(input.name)], of: try call.authorize(on: try NamedKey(alias.key.uuid, call)))
        }
    }

    enum ListAliases: KMSQuery {
        struct Input: InputStructure {
            let keyID: String?
            let paging: KMSPaging

            init(reading members: inout Members) {
                keyID = members.optional("KeyId", KMSShapes.keyID)
                paging = KMSPaging(reading: &members)
            }
        }

        static func target(of input: Input, _ call: Call) -> AnyResource { AnyResource() }

        static func answer(_ input: Input, on _: Void, _ call: Call) throws(APIError) -> ClosureOutput {
            let aliases: [KeyAlias]
            if let text = input.keyID {
                let name = try call.keyName(text)
                guard name.account == call.account, let key = try call.services.keys.key(name) else {
                    throw APIError(key: name.notFound(in: call.services.scope))
                }
                let names = try key.aliases()
                aliases = try call.store.runQuery { store in
                    try names.compactMap { try store.kms.alias($0, of: call.account) }
                }.filter { $0.key == key.id }
            } else {
                let window = try input.paging.window(of: "", defaultLimit: 50, call)
                aliases = try call.store.runQuery {
                    try $0.kms.aliases(of: call.account, after: window.after, limit: window.limit)
                }
            }
            return try input.paging.page(
                "Aliases", aliases, of: input.keyID ?? "", defaultLimit: 50, call, sortKey: \.name
            ) { json, alias in
                json.member("AliasName", alias.name)
                json.member("AliasArn", call.arn(ofAlias: alias.name))
                json.member("TargetKeyId", alias.key.uuid)
                json.member("CreationDate", alias.createdAt)
                json.member("LastUpdatedDate", alias.changedAt)
            }
        }
    }
}

extension Call {
    func arn(ofAlias name: String) -> String { services.scope.kmsARN(account: account, name) }

    fileprivate func aliasNotFound(_ name: String) -> APIError {
        APIError(key: KeyName.alias(account, name).notFound(in: services.scope))
    }
}

extension LoadedKey {
    fileprivate func requireRoom(forAlias name: String) throws(APIError) {
        try requireNotPendingDeletion()
        guard try aliases().count(where: { $0 != name }) < KMS.aliasesPerKeyMax else {
            throw APIError(.limitExceeded, "A key can have \(KMS.aliasesPerKeyMax) aliases.")
        }
    }
}
