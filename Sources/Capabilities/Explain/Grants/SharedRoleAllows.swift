internal import Identities
internal import LMDB
internal import Policies
internal import Secrets
internal import State

/// Finds what the policies of an account's secrets, keys and roles allow to the role that all people share.
struct SharedRoleAllows {
    private typealias Document = (arn: String, text: String)

    let identities: AccountIdentities
    let store: StateStore

    /// Returns summaries of the Allow statements that name the role, by the ARN of the resource that has them.
    func byResource() throws -> [String: [String]] {
        guard let role = identities.grantRole else { return [:] }
        var summaries: [String: [String]] = [:]
        for (arn, text) in try secretPolicies(naming: role) + keyPolicies(naming: role) + trustPolicies(naming: role)
        where ResourceName(arn: arn)?.account == identities.account {
            let statements = AllowStatement.all(in: text).filter { $0.namesPrincipal(role.id) }
            if !statements.isEmpty { summaries[arn] = statements.map(\.actionSummary) }
        }
        return summaries
    }

    private func secretPolicies(naming role: Identity) throws -> [Document] {
        let rows = try rows(of: SecretPolicies.self, naming: role)
        guard !rows.isEmpty else { return [] }
        return try store.secrets(withPolicyRows: Set(rows.keys)).map { ("\($1)", rows[$0]?.text ?? "") }
    }

    private func keyPolicies(naming role: Identity) throws -> [Document] {
        try rows(of: KeyPolicies.self, naming: role).values.map { ($0.owner?.arn ?? "", $0.text ?? "") }
    }

    private func trustPolicies(naming role: Identity) throws -> [Document] {
        try rows(of: IdentityPolicies.self, naming: role).values.compactMap { row in
            let name = String(row.owner?.arn.split(separator: "/").last ?? "")
            return identities.roleAndTrustPolicy(ofRole: name).map { (row.owner?.arn ?? "", $0.role.trustPolicy) }
        }
    }

    private func rows<Source: PolicyTable>(of _: Source.Type, naming role: Identity) throws -> [[UInt8]: PolicyInRow] {
        try store.withIndex(AllowedIdentity<Source>.self) { index, txn in
            var rows: [[UInt8]: PolicyInRow] = [:]
            for entry in index.entries[AllowedIdentity(id: role.id)] ?? [] {
                rows[entry.key] = try Source.policies(inRow: entry.key, of: store, txn).first
            }
            return rows
        }
    }
}

/// A user or role that an Allow names as its principal.
private struct AllowedIdentity<Source: PolicyTable>: RowGroup {
    let id: String

    static var table: TableDescription { Source.table }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        var groups: [Self: Timestamp] = [:]
        for row in try Source.policies(inRow: key, of: store, txn) {
            for case .id(let id) in row.policy.withoutDenies.namedPrincipals {
                groups[Self(id: id)] = Timestamp(millisecondsSince1970: 0)
            }
        }
        return groups
    }
}
