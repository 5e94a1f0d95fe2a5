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

    /// The permissions to decrypt the versions in the record. If none of them uses the secret's current KMS key,
    /// the permission for that key is added, because future versions will use it.
    static func decrypting(_ secret: SecretRecord, _ services: Services) throws(APIError) -> [ReplicationKeyPermission]
    {
        let arn = services.state.store.secrets.arn(of: secret)
        var permissions: [ReplicationKeyPermission] = []
        for version in secret.versions {
            guard let id = try services.state.store.runQuery({ try $0.secrets.keyID(of: version) }),
                let key = try services.keys.key(.key(id))
            else { continue }
            permissions.append(ReplicationKeyPermission(action: .decrypt, key: key, secret: arn, version: version.id))
        }
        guard let currentKey = try customerKey(of: secret, services),
            !permissions.contains(where: { $0.key.id == currentKey.id })
        else {
            return permissions
        }
        return permissions + [
            ReplicationKeyPermission(
                action: .decrypt, key: currentKey, secret: arn, version: Call.keyValidationVersionID)
        ]
    }

    static func encrypting(_ versions: [VersionID], for replica: SecretRecord, _ services: Services) throws(APIError)
        -> [ReplicationKeyPermission]
    {
        guard let key = try customerKey(of: replica, services) else { return [] }
        return versions.map {
            ReplicationKeyPermission(
                action: .encrypt, key: key, secret: services.state.store.secrets.arn(of: replica), version: $0)
        }
    }

    private static func customerKey(of secret: SecretRecord, _ services: Services) throws(APIError) -> LoadedKey? {
        guard secret.hasOwnKey, let name = try? KeyName(secret.kmsKeyID ?? "", for: secret.account, in: services.scope)
        else { return nil }
        return try services.keys.key(name)
    }
}

extension Call {
    func require(_ permissions: [ReplicationKeyPermission]) throws(APIError) {
        for permission in permissions {
            try requireKeyAccessViaSecret(
                [permission.action], permission.key, secret: permission.secret, version: permission.version)
        }
    }
}

/// The role that is used to copy values to another account.
struct ReplicationRole {
    static let service = "secretsmanager.amazonaws.com"

    private let caller: QueriedCaller
    private let callerPermissions: CallerPermissions

    /// - Returns: Nil unless the role exists in the primary's account and trusts the service.
    init?(_ arn: String, for primary: SecretARN, _ services: Services) throws(APIError) {
        guard let account = try services.identities.currentAccount(primary.account),
            let role = AssumableRole(arn, in: account.identities),
            let caller = try? QueriedCaller(arn, services),
            role.trusts(Self.service, for: primary.description, during: caller),
            let callerRights = CallerPermissions(caller.principal, in: account)
        else { return nil }
        self.caller = caller
        self.callerPermissions = callerRights
    }

    func isAllowed(_ permissions: [ReplicationKeyPermission]) throws(APIError) -> Bool {
        for permission in permissions {
            let check = KeyCheck(
                caller, callerPermissions, permission.key,
                KeyUse(secret: permission.secret, version: permission.version))
            guard try check.decide(permission.action).isAllowed else { return false }
        }
        return true
    }
}
