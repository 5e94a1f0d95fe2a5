internal import Explain
internal import Identities
internal import KMS
internal import LMDB
internal import Policies
internal import Secrets
internal import State

/// Finds what an account's KMS grants, and the policies of its secrets, keys and roles, allow to a user or role.
struct ResourceAllows {
    private typealias Document = (arn: String, text: String)

    let identities: AccountIdentities
    let store: StateStore

    /// Returns the account's resources whose own policies or KMS grants name a user or role, as sorted ARNs.
    func resources(naming principal: Identity) throws -> (secrets: [String], keys: [String], roles: [String]) {
        func own(_ arns: [String]) -> [String] {
            Set(arns).filter { $0 != principal.arn && ResourceName(arn: $0)?.account == identities.account }.sorted()
        }
        let grantedKeys = try keyGrants(to: principal).keys.map { $0.arn(in: store.scope) }
        return (
            own(try secretPolicies(naming: [.id(principal.id)]).map(\.arn)),
            own(try keyPolicies(naming: [.id(principal.id)]).map(\.arn) + grantedKeys),
            own(try trustPolicies(naming: [.id(principal.id)]).map(\.arn))
        )
    }

    /// Returns the account's secrets that a policy opens to everybody, and its roles that everybody may assume, perhaps
    /// under conditions, as sorted ARNs.
    func resourcesForEverybody() throws -> (secrets: [String], roles: [String]) {
        func own(_ documents: [Document], allowing isRelevant: (String) -> [AllowStatement]) -> [String] {
            documents.filter {
                ResourceName(arn: $0.arn)?.account == identities.account
                    && isRelevant($0.text).contains { $0.namesPrincipal("*") }
            }.map(\.arn).sorted()
        }
        return (
            own(try secretPolicies(naming: [.everyone]), allowing: OtherRights.statementsGivingAccess),
            own(try trustPolicies(naming: [.everyone])) {
                AllowStatement.all(in: $0).filter { $0.allows("sts:AssumeRole") }
            }
        )
    }

    /// Returns summaries of the Allow statements and KMS grants that name the role that all people share, or
    /// everybody, by resource ARN.
    func byResource() throws -> [String: [String]] {
        guard let role = identities.grantRole else { return [:] }
        var summaries: [String: [String]] = [:]
        let named: [NamedPrincipal] = [.id(role.id), .everyone]
        for (arn, text) in try secretPolicies(naming: named) + keyPolicies(naming: named) + trustPolicies(naming: named)
        where arn != role.arn && ResourceName(arn: arn)?.account == identities.account {
            let statements = AllowStatement.all(in: text).filter { $0.namesPrincipal(role.id) }
            if !statements.isEmpty { summaries[arn] = statements.map(\.actionSummary) }
        }
        for (key, grants) in try keyGrants(to: role) where key.account.description == identities.account {
            summaries[key.arn(in: store.scope), default: []] += grants.sorted()
        }
        return summaries
    }

    /// Returns the ARNs of the account's other roles whose trust policies name the role that all people share, or
    /// everybody.
    func trustingRoleARNs() throws -> [String] {
        guard let role = identities.grantRole else { return [] }
        return try trustPolicies(naming: [.id(role.id), .everyone]).map(\.arn).filter {
            $0 != role.arn && ResourceName(arn: $0)?.account == identities.account
        }
    }

    /// Returns one summary for all grants with the same operations, since a key may have very many.
    private func keyGrants(to role: Identity) throws -> [KeyID: Set<String>] {
        try store.withIndex(KeyGrantee.self) { index, txn in
            var summaries: [KeyID: Set<String>] = [:]
            for entry in index.entries[KeyGrantee(principal: role.id)] ?? [] {
                guard let grant = try KeyGrantee.grant(inRow: entry.key, of: store, txn) else { continue }
                let actions = grant.scope.operations.sorted().map { "kms:\($0)" }.joined(separator: ", ")
                let conditions = grant.scope.constraint == nil ? "" : ", under conditions"
                summaries[grant.key, default: []].insert("\(actions), by a KMS grant\(conditions)")
            }
            return summaries
        }
    }

    private func secretPolicies(naming principals: [NamedPrincipal]) throws -> [Document] {
        let rows = try rows(of: SecretPolicies.self, naming: principals)
        guard !rows.isEmpty else { return [] }
        return try store.secrets.arns(ofPolicyRows: Set(rows.keys)).map { ("\($1)", rows[$0]?.text ?? "") }
    }

    private func keyPolicies(naming principals: [NamedPrincipal]) throws -> [Document] {
        try rows(of: KeyPolicies.self, naming: principals).values.map { ($0.owner?.arn ?? "", $0.text ?? "") }
    }

    private func trustPolicies(naming principals: [NamedPrincipal]) throws -> [Document] {
        try rows(of: IdentityPolicies.self, naming: principals).values.compactMap { row in
            let name = String(row.owner?.arn.split(separator: "/").last ?? "")
            return identities.roleAndTrustPolicy(ofRole: name).map { (row.owner?.arn ?? "", $0.role.trustPolicy) }
        }
    }

    private func rows<Source: PolicyTable>(of _: Source.Type, naming principals: [NamedPrincipal]) throws -> [[UInt8]:
        PolicyInRow]
    {
        try store.withIndex(AllowedPrincipal<Source>.self) { index, txn in
            var rows: [[UInt8]: PolicyInRow] = [:]
            for entry in principals.flatMap({ index.entries[AllowedPrincipal(principal: $0)] ?? [] }) {
                rows[entry.key] = try Source.policies(inRow: entry.key, of: store, txn).first
            }
            return rows
        }
    }
}

/// A principal that an Allow names.
struct AllowedPrincipal<Source: PolicyTable>: RowGroup {
    let principal: NamedPrincipal

    static var table: TableDescription { Source.table }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        var groups: [Self: Timestamp] = [:]
        for row in try Source.policies(inRow: key, of: store, txn) {
            for principal in row.policy.withoutDenies.namedPrincipals {
                groups[Self(principal: principal)] = Timestamp(millisecondsSince1970: 0)
            }
        }
        return groups
    }
}

/// The grantee of a KMS grant.
private struct KeyGrantee: RowGroup {
    let principal: String

    static var table: TableDescription { .keys }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        try grant(inRow: key, of: store, txn).map { [Self(principal: $0.grantee): $0.createdAt] } ?? [:]
    }

    /// Returns nil for the row of a key or an alias.
    static func grant(inRow row: [UInt8], of store: StateStore, _ txn: borrowing ReadTransaction) throws -> KeyGrant? {
        guard let content = try store.open(store.tables[.keys], key: row.span.bytes, in: txn),
            case .grant(let grant) = try store.kms.keyChange(rowKey: row, content: content)
        else { return nil }
        return grant
    }
}
