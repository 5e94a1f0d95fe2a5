package import API
package import Policies
package import State
internal import Synchronization

/// What decides about a secret, beside its caller. A class, so that handing it on copies one reference: that happens at every read.
package final class SecretFacts: ResourceAttributes, Sendable {
    package let arn: String
    package let name: ResourceName
    let account: AccountID
    let region: String
    /// Of a secret that another company's service keeps.
    let type: String?
    private let tags: [Tag]
    /// The values by key in lower case, once a policy has asked: the case of tag keys does not count in policies.
    private let tagValues = Mutex<[String: [String]]?>(nil)
    package let policy: Policy?
    let rotationFunction: String?

    /// - Parameter policy: What the secret's own policy means.
    convenience init(_ stored: SecretProtection, _ policy: Policy?) {
        self.init(
            arn: stored.arn.description, account: stored.arn.account, region: stored.primaryRegion, type: stored.type,
            tags: stored.tags, policy: policy, rotationFunction: stored.rotationFunction)
    }

    /// That of a secret which is not there, as if it were, without tags and without a policy. Its suffix is one that wildcards cover and nobody can
    /// have named: so whoever would be refused if the secret were there is refused, in the same words.
    package convenience init(missing address: SecretAddress, in scope: ARNScope) {
        let (account, name) = (address.key.account, address.key.name.rawValue)
        let suffix = address.suffix?.rawValue ?? ResourceName.unknownSuffix
        self.init(
            arn: "arn:\(scope.partition):secretsmanager:\(scope.region):\(account):secret:\(name)-\(suffix)",
            account: account, region: scope.region, type: nil, tags: [], policy: nil, rotationFunction: nil)
    }

    private init(
        arn: String, account: AccountID, region: String, type: String?, tags: [Tag], policy: Policy?, rotationFunction: String?
    ) {
        self.rotationFunction = rotationFunction
        guard let name = ResourceName(arn: arn) else { preconditionFailure("the ARN of a secret is one") }
        (self.arn, self.name, self.account, self.region, self.type, self.tags, self.policy) = (arn, name, account, region, type, tags, policy)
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
            if values == nil { values = Dictionary(tags.map { ($0.key.rawValue.lowercased(), [$0.value]) }, uniquingKeysWith: +) }
            return values?[name]
        }
    }
}

extension IdentityDirectory {
    package func facts(of secret: SecretProtection) -> SecretFacts { SecretFacts(secret, secret.policy.flatMap(resourcePolicy)) }
}
