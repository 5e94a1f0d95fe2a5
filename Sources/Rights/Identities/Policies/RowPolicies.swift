package import Policies

/// The policies in the row of a user, group, role or managed policy, for checks that scan all rows.
package struct RowPolicies {
    /// The resource part of the ARN, such as `role/path/name`.
    package let resource: String
    /// Each policy, with a phrase in `words` that names it in messages, such as `the trust policy`.
    package private(set) var policies: [(words: String, policy: Policy)] = []

    /// - Parameter key: The row's key within its account.
    /// - Returns: Nil for other kinds of rows.
    package init?(key: [UInt8], content: [UInt8]) {
        let record: (any NamedRecord)? =
            switch key.first.flatMap(RowKind.init) {
            case .user: RowCoding.decode(UserRecord.self, content)
            case .group: RowCoding.decode(GroupRecord.self, content)
            case .role: RowCoding.decode(RoleRecord.self, content)
            case .policy: RowCoding.decode(PolicyRecord.self, content)
            default: nil
            }
        guard let record else { return nil }
        resource = "\(type(of: record).resourceType)\(record.path)\(record.name)"
        for inline in (record as? any PolicyHolding)?.inlinePolicies ?? [] {
            add(inline.document, .identity, "the inline policy \(inline.name)")
        }
        if let role = record as? RoleRecord { add(role.trustPolicy, .trust, "the trust policy") }
        if let managed = record as? PolicyRecord,
            let version = managed.versions.first(where: { $0.number == managed.defaultVersion })
        {
            add(version.document, .identity, "the default version")
        }
    }

    private mutating func add(_ document: PolicyDocument, _ use: PolicyUse, _ label: String) {
        if let policy = try? document.policy(for: use) { policies.append((label, policy)) }
    }
}
