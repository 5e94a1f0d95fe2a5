internal import API
internal import CommandLine
internal import Identities
internal import KMS
internal import ParameterStore
internal import Secrets
internal import State

/// Runs an ``AccessComparison`` for an item that is restored under another name.
final class RestoreComparer: RestoreAccessComparer {
    func everySecond() {}

    func endedProtections(of item: RenamedItem, _ services: Services) throws -> [String] {
        let tags = item.tags.map { Tag(key: TagKey($0.key), value: $0.value) }
        if let source = ParameterID(arn: item.arn), let target = ParameterID(arn: item.newARN) {
            return try compare(item, in: source.account, services) { key, principals in
                try [source, target].map { try ParameterAccessAnalyzer(planned: $0, tags: tags, key: key, principals) }
            }
        }
        guard case .arn(let sourceARN) = SecretIdentifier(item.arn, in: services.scope),
            case .arn(let targetARN) = SecretIdentifier(item.newARN, in: services.scope)
        else { throw CommandFailure("'\(item.arn)' is not a secret or parameter of this region") }
        var source = SecretAccessAttributes(
            arn: sourceARN, primaryRegion: services.scope.region, type: item.type, tags: tags, policy: item.policy,
            rotationFunction: nil)
        var target = source
        (target.arn, target.policy) = (targetARN, item.newPolicy)
        let address = SecretAddress(
            key: SecretKey(account: sourceARN.account, name: sourceARN.name), suffix: sourceARN.suffix)
        if let present = try services.state.store.secrets.accessAttributes(of: address) {
            (source.primaryRegion, source.isRuleReplica) = (present.primaryRegion, present.isRuleReplica)
        }
        return try compare(item, in: sourceARN.account, services) { key, principals in
            try [source, target].map { try SecretAccessAnalyzer($0, key: key.map(KeyName.key), principals) }
        }
    }

    /// - Parameter analyzers: Returns those of the source and the target, for a value under the key.
    private func compare<Analyzer: ValueAccessAnalyzer>(
        _ item: RenamedItem, in id: AccountID, _ services: Services,
        analyzers: (KeyID?, AccountPrincipals) throws -> [Analyzer]
    ) throws -> [String] {
        guard let account = try services.identities.account(id) else {
            throw CommandFailure("there is no account \(id)")
        }
        guard !account.identities.isDisabled else { throw CommandFailure("the account \(id) is disabled") }
        let principals = try ComparedPrincipals(AccountPrincipals(of: account, services))
        // A key that is unusable now may be enabled again, so it must not hide a reader.
        let keys = try item.keyARNs.map { arn -> KeyID? in
            guard let arn, let key = try services.keys.key(KeyName(arn, for: id, in: services.scope)) else {
                return nil
            }
            return key.failure == nil ? key.id : nil
        }
        let ended = try keys.flatMap { key in
            let pair = try analyzers(key, principals.account)
            return try AccessComparison(from: pair[0], to: pair[1], among: principals).endedProtections()
        }
        return EndedProtection.describe(ended, withNames: true).map(\.text)
    }
}
