/// Tells the ``Applier`` which readers must wait for a command, which permissions it changes, and when to commit it.
package struct CommandEffects: Equatable, Sendable {
    /// Which authorization decisions the command may invalidate.
    package enum PermissionChange: Sendable {
        case unchanged
        /// An attribute of one resource that policies can test, such as its tags.
        case resourceAttributes
        /// The policy of a resource.
        case resourcePolicy
        /// The account's revision advances, which invalidates every decision that was based on it.
        case accountRevision
    }

    package enum CommitMode: Sendable {
        /// Committed as soon as entries pause, or when a reader waits. Tasks that only watch the state see it soon.
        case batched
        /// Committed when a reader waits, and otherwise after ``CommitLimits/ageMax``. For frequent commands, which
        /// would each get a commit of their own. Whatever must see such a change at once has to wait for it, as reads,
        /// watchers and replicas do.
        case onDemand
        /// No API call reads the command's changes, so it may stay uncommitted for seconds, unless a task waits for it.
        case deferred
        /// Like `batched`, but a long poll may wait for the change, so it is committed sooner while there is one.
        case polled
        /// The command is answered only after its commit. Used for data that is read without waiting, such as access
        /// keys, so that a new key works immediately and a revoked one fails immediately.
        case beforeResponse
        /// The commit is synced: the cluster waits until every node has the command in a state that survives any crash.
        case withSync
        /// The command is slow, and does not change the result of any single-resource read, so those reads do not wait
        /// for it.
        case concurrentWithReads
        /// Like `onDemand`, for a command that stores access dates. Only readers of those dates wait for it; see
        /// ``Applier/areAccessDatesVisible``.
        case accessDates

        /// Whether a pause in the entries commits the command, although no reader waits.
        var isCommittedWhenIdle: Bool {
            switch self {
            case .onDemand, .deferred, .accessDates: false
            case .batched, .polled, .beforeResponse, .withSync, .concurrentWithReads: true
            }
        }
    }

    let resource: String?
    let otherResources: [ResourceKey]
    let permissions: PermissionChange
    package let commit: CommitMode

    /// - Parameters:
    ///   - resource: The name of the resource, in the mutation's account, whose readers wait until the command is
    ///     committed.
    ///   - otherResources: More such resources, of any account.
    package init(resource: String?, otherResources: [ResourceKey], permissions: PermissionChange, commit: CommitMode) {
        self.resource = resource
        self.otherResources = otherResources
        self.permissions = permissions
        self.commit = commit
    }

    /// The effects of a command that changes no permissions, and nothing that a reader of a single resource would see.
    package static var none: CommandEffects {
        CommandEffects(resource: nil, otherResources: [], permissions: .unchanged, commit: .batched)
    }

    /// The resources that the command may change.
    package func resources(in account: AccountID) -> [ResourceKey] {
        (resource.map { [ResourceKey(account: account, name: $0)] } ?? []) + otherResources
    }

    /// Whether the account's revision may advance. Before release 0.5, every permission change advanced it.
    func changesAccount(at level: FeatureLevel) -> Bool {
        permissions == .accountRevision || level < .v0_5 && permissions != .unchanged
    }
}

/// Identifies a resource that is read individually, such as a secret, so that its readers wait only for its own
/// changes.
///
/// Resources of different capabilities may share a key. Their readers then wait slightly more often.
package struct ResourceKey: Hashable, Sendable {
    package let account: AccountID
    package let name: String

    package init(account: AccountID, name: String) {
        self.account = account
        self.name = name
    }
}
