internal import API
internal import Identities
internal import LMDB
internal import Operator
internal import Policies
internal import Secrets
internal import SignIn
internal import State
internal import Synchronization

/// Finds stored Deny statements with a condition that no request can meet. AWS accepts such policies, so Conclave
/// cannot reject them.
final class DenyFindings: Sendable {
    private let node: NodeContext
    /// Caches the ARNs of secrets with such a policy, by the policy's row key, because finding one requires a scan of
    /// all secrets.
    private let arnsByPolicyRow = Mutex<[[UInt8]: SecretARN]>([:])

    private var store: StateStore { node.store }

    init(on node: NodeContext) { self.node = node }

    func all() throws -> [Finding] {
        let signIn = try store.signIn.settings()
        var cachedIssuers: [Issuer]?
        func issuers() throws -> [Issuer] {
            if let cachedIssuers { return cachedIssuers }
            let identities = try node.services().identities
            let providers = try identities.accountIDs().compactMap(identities.account).flatMap(\.identities.issuers)
            cachedIssuers = providers + (signIn.flatMap { Issuer(url: $0.issuer) }.map { [$0] } ?? [])
            return cachedIssuers ?? []
        }
        func ineffectiveDenies<Source: PolicyTable>(of _: Source.Type) throws -> [(
            key: [UInt8], deny: IneffectiveDeny<Source>
        )] {
            try store.withIndex(IneffectiveDeny<Source>.self) { index, _ in
                index.entries.flatMap { deny, entries in entries.map { (key: $0.key, deny: deny) } }
            }.filter { try !$0.deny.condition.canBeMet(under: signIn, issuers: try issuers()) }
        }
        var findings =
            try ineffectiveDenies(of: IdentityPolicies.self).compactMap(\.deny.finding)
            + ineffectiveDenies(of: KeyPolicies.self).compactMap(\.deny.finding)
        let secretDenies = try ineffectiveDenies(of: SecretPolicies.self)
        let arns = try arns(ofPolicyRows: Set(secretDenies.map(\.key)))
        for (key, deny) in secretDenies {
            guard let arn = arns[key] else { continue }
            findings.append(deny.finding(subject: "\(arn)", owner: .secret(arn.account, arn: "\(arn)")))
        }
        return findings.sorted { ($0.subject, $0.text) < ($1.subject, $1.text) }
    }

    private func arns(ofPolicyRows keys: Set<[UInt8]>) throws -> [[UInt8]: SecretARN] {
        var arnsByRow = arnsByPolicyRow.withLock { $0 }.filter { keys.contains($0.key) }
        if arnsByRow.count < keys.count { arnsByRow = try store.secrets.arns(ofPolicyRows: keys) }
        arnsByPolicyRow.withLock { [arnsByRow] in $0 = arnsByRow }
        return arnsByRow
    }
}

/// A Deny that can never apply, or applies only under certain sign-in and identity provider settings.
private struct IneffectiveDeny<Source: PolicyTable>: RowGroup {
    let condition: DenyCondition
    let policyLabel: String
    let policyOwner: PolicyInRow.Owner?

    static var table: TableDescription { Source.table }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        var groups: [Self: Timestamp] = [:]
        for rowPolicy in try Source.policies(inRow: key, of: store, txn) {
            for condition in rowPolicy.policy.denyConditions where !condition.canBeMet(under: nil, issuers: []) {
                // A trust policy can test any claim of the tokens whose issuer it trusts.
                let isClaim = rowPolicy.policy.use == .trust && !condition.key.hasServicePrefix
                if isClaim, condition.isSatisfiable, rowPolicy.policy.mayAllowIssuer(of: condition.key) { continue }
                groups[Self(condition: condition, policyLabel: rowPolicy.label, policyOwner: rowPolicy.owner)] =
                    Timestamp(
                        millisecondsSince1970: 0)
            }
        }
        return groups
    }

    var finding: Finding? { policyOwner.map { finding(subject: $0.arn, owner: .account($0.account)) } }

    func finding(subject: String, owner: Finding.Owner) -> Finding {
        let cause =
            if !condition.isSatisfiable {
                "its values do not fit the operator, or the key is a list and needs ForAnyValue"
            } else if condition.key == .known(.multiFactorAuthAge) {
                "nobody has a second factor until sign-in is enabled with --mfa-amr or --mfa-acr"
            } else if condition.key.dependsOnSignIn {
                "only people who sign in have such claims, and they do not sign in through that issuer"
            } else if !condition.key.hasServicePrefix {
                "no account has an identity provider of that issuer"
            } else {
                "no request has that key here"
            }
        return Finding(
            ExplainFindingCode.denyNeverApplies, subject: subject, owner: owner,
            text:
                "The Deny in statement \(condition.statementLabel.prefix(100)) of \(policyLabel) never applies. It needs \(condition.text.prefix(300)), "
                + "but \(cause).",
            advice: "Correct the condition, or remove the statement. Until then it forbids nothing.",
            isConfidential: true)
    }
}

extension DenyCondition {
    /// - Parameter issuers: All issuers whose tokens callers may have.
    fileprivate func canBeMet(under signIn: SignInSettings?, issuers: @autoclosure () throws -> [Issuer]) rethrows
        -> Bool
    {
        guard isSatisfiable, key.canBePresent(under: signIn) else { return false }
        return try key.hasServicePrefix || key.dependsOnSignIn
            || issuers().contains { $0.claim(referencedBy: key) != nil }
    }
}
