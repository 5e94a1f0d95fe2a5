internal import API
internal import IAM
internal import KMS
internal import Policies
internal import Secrets

/// A KMS permission that is needed to copy a version to a replica. The default key needs none, and neither does a
/// deleted key, which cannot decrypt anything.
struct ReplicationKeyPermission {
    let action: Action
    let key: LoadedKey
    let secret: SecretARN
    let version: VersionID

    /// The permissions to decrypt the labelled versions, and future versions if no current version uses the secret's
    /// key.
    static func decrypting(_ secret: SecretRecord, _ services: Services) throws(APIError) -> [ReplicationKeyPermission]
    {
        let arn = services.state.store.arn(of: secret)
        var rights: [ReplicationKeyPermission] = []
        for version in secret.versions {
            guard let id = try services.state.store.runQuery({ try $0.keyID(of: version) }),
                let key = try services.keys.key(.key(id))
            else { continue }
            rights.append(ReplicationKeyPermission(action: .decrypt, key: key, secret: arn, version: version.id))
        }
        guard let own = try key(of: secret, services), !rights.contains(where: { $0.key.id == own.id }) else {
            return rights
        }
        return rights + [
            ReplicationKeyPermission(action: .decrypt, key: own, secret: arn, version: Call.keyValidationVersionID)
        ]
    }

    static func encrypting(_ versions: [VersionID], for replica: SecretRecord, _ services: Services) throws(APIError)
        -> [ReplicationKeyPermission]
    {
        guard let key = try key(of: replica, services) else { return [] }
        return versions.map {
            ReplicationKeyPermission(
                action: .encrypt, key: key, secret: services.state.store.arn(of: replica), version: $0)
        }
    }

    private static func key(of secret: SecretRecord, _ services: Services) throws(APIError) -> LoadedKey? {
        guard secret.hasOwnKey, let name = try? KeyName(secret.kmsKeyID ?? "", for: secret.account, in: services.scope)
        else { return nil }
        return try services.keys.key(name)
    }
}

extension Call {
    func require(_ rights: [ReplicationKeyPermission]) throws(APIError) {
        for right in rights {
            try requireKeyAccessViaSecret([right.action], right.key, secret: right.secret, version: right.version)
        }
    }
}

/// The role that is used to copy values to another account.
struct ReplicationRole {
    static let service = "secretsmanager.amazonaws.com"

    private let caller: QueriedCaller
    private let callerRights: CallerRights

    /// - Returns: Nil unless the role exists in the primary's account and trusts the service.
    init?(_ arn: String, for primary: SecretARN, _ services: Services) throws(APIError) {
        guard let account = try services.identities.current(primary.account),
            let role = AssumableRole(arn, in: account.identities),
            let caller = try? QueriedCaller(arn, services),
            role.trusts(Self.service, for: primary.description, during: caller),
            let callerRights = CallerRights(caller.principal, in: account)
        else { return nil }
        self.caller = caller
        self.callerRights = callerRights
    }

    func isAllowed(_ rights: [ReplicationKeyPermission]) throws(APIError) -> Bool {
        for right in rights {
            let check = KeyCheck(caller, callerRights, right.key, KeyUse(secret: right.secret, version: right.version))
            guard try check.decide(right.action).isAllowed else { return false }
        }
        return true
    }
}
