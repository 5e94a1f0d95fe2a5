internal import Operator
internal import Secrets
internal import State

/// Reports rotations whose administrator, sibling or signing key is deleted, without waiting for a check to fail.
struct NeededSecretFindings: Sendable {
    let store: StateStore
    let needs: NeededSecrets

    func findings(in scope: FindingScope) throws -> [Finding] {
        let uses = try needs.uses { address in try store.secrets.record(at: address).map { $0.deletion != nil } ?? true
        }
        var seen: Set<SecretKey> = []
        let firstUses = uses.filter { scope.includes($0.rotated.account) && seen.insert($0.rotated.secretKey).inserted }
        return try Dictionary(grouping: firstUses, by: \.rotated.account).values.flatMap { uses in
            try scope.listing(uses, finding: finding)
        }
    }

    private func finding(for use: NeededSecrets.Use) throws -> Finding {
        let (arn, name) = (use.rotated, use.needed.key.name.rawValue)
        let deletion = try store.secrets.record(at: use.needed)?.deletion
        return Finding(
            RotationFindingCode.rotationSecretMissing, subject: "\(arn)", owner: .secret(arn.account, arn: "\(arn)"),
            text: "The rotation cannot work, because \(name), \(use.purpose.rawValue), "
                + (deletion == nil ? "does not exist." : "is deleted."),
            advice: deletion == nil
                ? "Create \(name) again, or set the rotation up without it. Then run: conclave rotation check \(arn)"
                : "conclave secret restore \(name)",
            since: deletion?.requestedAt)
    }
}

extension FindingScope {
    /// Returns findings for the first ``listedMax`` of an account's items, and one that counts the rest.
    func listing<Item>(_ items: [Item], finding: (Item) throws -> Finding) rethrows -> [Finding] {
        let listed = try items.prefix(listedMax).map(finding)
        guard items.count > listed.count, let last = listed.last else { return listed }
        return listed + [last.overflow(items.count - listed.count)]
    }
}
