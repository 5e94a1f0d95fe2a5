internal import ByteCodec
internal import Identities
internal import Keyring
internal import LMDB
internal import Operator
internal import Policies
internal import State

/// Indexes the roles of an account whose trust policies allow callers without naming them.
struct OpenRoles: RowGroup {
    private static let accountByteCount = MemoryLayout<UInt64>.size

    let account: AccountID
    /// Whether the roles are suspended, because their policies would admit anybody.
    let isPublic: Bool

    static var table: TableDescription { .identities }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        guard let (account, role) = try role(inRow: key, of: store, txn) else { return [:] }
        return [Self(account: account, isPublic: role.exposure.isPublic): Timestamp(millisecondsSince1970: 0)]
    }

    /// Returns one finding for each of the first `Finding.listedMax` roles of each group, and one that counts the rest.
    static func findings(in store: StateStore) throws -> [Finding] {
        try store.withIndex(Self.self) { index, txn in
            var findings: [Finding] = []
            for entries in index.entries.values {
                let roleFindings = try entries.prefix(Finding.listedMax).compactMap {
                    try role(inRow: $0.key, of: store, txn)
                }.map { account, role in
                    finding(of: role, in: account, partition: store.scope.partition)
                }
                findings += roleFindings
                if let last = roleFindings.last, entries.count > roleFindings.count {
                    findings.append(last.overflow(entries.count - roleFindings.count))
                }
            }
            return findings
        }
    }

    private static func role(inRow key: [UInt8], of store: StateStore, _ txn: borrowing ReadTransaction) throws -> (
        AccountID, ExposedRole
    )? {
        guard
            let account = StateKeys.number(decoding: key.span.bytes.extracting(first: accountByteCount)).flatMap({
                AccountID(rawValue: $0)
            })
        else { throw StoreError.corrupted(table: table.name) }
        guard ExposedRole.isRoleRow(Array(key.dropFirst(accountByteCount))),
            let plaintext = try store.open(store.tables.identities, key: key.span.bytes, in: txn)
        else { return nil }
        return ExposedRole(row: plaintext).map { (account, $0) }
    }

    private static func finding(of role: ExposedRole, in account: AccountID, partition: String) -> Finding {
        Finding(
            role.exposure.isPublic ? IAMFindingCode.rolePublic : .roleOpen,
            subject: "arn:\(partition):iam::\(account):role\(role.path)\(role.name)", owner: .account(account),
            text: role.exposure.explanation,
            advice: AWSCommand.text(
                in: account,
                ["iam", "update-assume-role-policy", "--role-name", role.name, "--policy-document", "file://FILE"]))
    }
}
