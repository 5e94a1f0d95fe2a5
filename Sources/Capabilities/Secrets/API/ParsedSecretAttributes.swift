package import API
package import Policies
package import State
internal import Synchronization

/// The attributes of a secret that authorization depends on. A class, because it is passed around on every read and
/// that should copy only one reference.
package final class ParsedSecretAttributes: ResourceAttributes, Sendable {
    package let arn: String
    package let name: ResourceName
    let account: AccountID
    let region: String
    /// The secret's `Type`, which is set if a third-party service manages it.
    let type: String?
    private let tags: [Tag]
    /// Tag values by lower-cased key, built on first use. Tag keys are case-insensitive in policies.
    private let tagValues = Mutex<[String: [String]]?>(nil)
    package let policy: Policy?
    let rotationFunction: String?
    /// The primary's region if the secret is a standby replica; see ``SecretAccessAttributes/isRuleReplica``.
    package let standbyPrimaryRegion: String?

    /// - Parameter policy: The secret's parsed resource policy.
    convenience init(_ stored: SecretAccessAttributes, _ policy: Policy?) {
        self.init(
            arn: stored.arn.description, account: stored.arn.account, region: stored.primaryRegion, type: stored.type,
            tags: stored.tags, policy: policy, rotationFunction: stored.rotationFunction,
            isRuleReplica: stored.isRuleReplica)
    }

    /// Creates placeholder attributes, without tags or policy, for a secret that does not exist. Its suffix matches
    /// wildcards but no explicit ARN. A caller who would be denied if the secret existed is thus denied with the same
    /// message.
    package convenience init(missing address: SecretAddress, in scope: ARNScope) {
        let account = address.key.account
        let name = address.key.name.rawValue
        let suffix = address.suffix?.rawValue ?? ResourceName.unknownSuffix
        self.init(
            arn: "arn:\(scope.partition):secretsmanager:\(scope.region):\(account):secret:\(name)-\(suffix)",
            account: account, region: scope.region, type: nil, tags: [], policy: nil, rotationFunction: nil)
    }

    private init(
        arn: String, account: AccountID, region: String, type: String?, tags: [Tag], policy: Policy?,
        rotationFunction: String?, isRuleReplica: Bool = false
    ) {
        standbyPrimaryRegion = isRuleReplica ? region : nil
        self.rotationFunction = rotationFunction
        guard let name = ResourceName(arn: arn) else { preconditionFailure("a secret's ARN is always valid") }
        self.arn = arn
        self.name = name
        self.account = account
        self.region = region
        self.type = type
        self.tags = tags
        self.policy = policy
    }

    package func value(_ key: ConditionKey) -> ContextValue? {
        switch key {
        case .resourceTag(let name): values(ofTag: name).flatMap { ContextValue(tagValues: $0) }
        case .known(.resourceAccount): .text(account.description)
        case .known(.secretID): .text(arn)
        case .known(.secretPrimaryRegion): .text(region)
        case .known(.secretResourceType): type.map { .text($0) }
        case .known(.allowedRotationFunction): rotationFunction.map { .text($0) }
        default: nil
        }
    }

    private func values(ofTag name: String) -> [String]? {
        tagValues.withLock { values in
            // Hashing a key with combining marks is costly, so each key is hashed once.
            if values == nil {
                values = Dictionary(tags.map { ($0.key.rawValue.lowercased(), [$0.value]) }, uniquingKeysWith: +)
            }
            return values?[name]
        }
    }
}

extension IdentityCache {
    package func attributes(of secret: SecretAccessAttributes) -> ParsedSecretAttributes {
        ParsedSecretAttributes(secret, secret.policy.flatMap(resourcePolicy))
    }
}
