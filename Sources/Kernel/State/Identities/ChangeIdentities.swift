package import Crypto

/// Changes the users, groups, roles and policies of the mutation's account.
///
/// The state machine does not implement IAM's rules: the proposer reads the account, applies the rules and lists the
/// resulting rows. The rows are written only if the account has not changed meanwhile. A rule can therefore read as
/// much of the account as it needs, and can be fixed without a new feature level.
package struct ChangeIdentities: Equatable, Sendable {
    /// A row of the account. A nil `content` deletes the row.
    package struct Row: Equatable, Sendable {
        package var key: [UInt8]
        package var content: [UInt8]?

        package init(key: [UInt8], content: [UInt8]?) {
            self.key = key
            self.content = content
        }

        /// Whether the row fits in a log entry, which holds 256 KiB both here and in regions that share the account.
        package var fitsInLogEntry: Bool { key.count + (content?.count ?? 0) <= 255 << 10 }
    }

    /// The account's revision as the proposer read it.
    package var basis: AuthorizationRevision
    package var rows: [Row]
    /// Why the change is allowed while a disk is low on space. It is a hint from the proposer to its own node, and is
    /// not written to the log.
    package var lowDiskExemption: Revocation?

    package init(basis: AuthorizationRevision, rows: [Row], lowDiskExemption: Revocation? = nil) {
        self.basis = basis
        self.rows = rows
        self.lowDiskExemption = lowDiskExemption
    }

    /// The first key byte of the rows that record last-used times.
    private static let lastUseKind: UInt8 = 8

    /// Whether the row is the same in all regions that share the account. Last-used rows are not, since each region
    /// records its own.
    package static func isShared(_ key: [UInt8]) -> Bool { key.first != lastUseKind }
}

/// The account revision that an authorization decision was based on. The decision is stale once the account has another
/// revision.
///
/// The revision is the log index of the last change of the account itself, its identities, its root's access keys, or
/// the keys that it encrypts under. Before release 0.5, changes of the policy or tags of any of its resources count
/// too.
package struct AuthorizationRevision: Hashable, Sendable {
    package var account: AccountID
    package var revision: UInt64

    package init(account: AccountID, revision: UInt64) {
        self.account = account
        self.revision = revision
    }
}

/// The preconditions under which a write was authorized. `apply` refuses the write if any of them no longer holds.
package struct Permit: Hashable, Sendable {
    /// The revisions of the caller's account, and of other accounts that took part in the decision.
    package var accountRevisions: [AuthorizationRevision]
    /// A fingerprint of what policy evaluation saw of the written resource, so that changes of other resources cause no
    /// conflict. Nil for a resource that does not exist yet, and before release 0.5.
    package var resourceFingerprint: Digest?

    package init(accountRevisions: [AuthorizationRevision], resourceFingerprint: Digest? = nil) {
        self.accountRevisions = accountRevisions
        self.resourceFingerprint = resourceFingerprint
    }
}
