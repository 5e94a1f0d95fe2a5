/// What one capability adds to the replicated state.
package struct StateDescription: Sendable {
    let commands: [any StateCommand.Type]
    let answers: [any StateAnswer.Type]
    let refusals: [any StateRefusal.Type]
    let tables: [TableDescription]
    let rows: [any StateRow.Type]
    let migrations: [Migration]
    let observers: [any StateObserver]
    let context: (any AnyObject & Sendable)?
    let salvage: Salvage.Step?
    let listOverdueDeletions: OverdueDeletion.Lister?
    let comparisonRules: [ComparisonRule]

    /// - Parameter context: What the capability's rules need from the running program; see ``Schema/context(_:)``.
    /// - Parameter salvage: Makes the capability's rows consistent again when some are lost.
    /// - Parameter listOverdueDeletions: Needed by a capability that schedules deletions. The capability's leader task
    ///   must respect ``StateStore/deletionHold(at:)``.
    /// - Parameter comparisonRules: How a restore lists the changes of the capability's rows that it reverts.
    package init(
        commands: [any StateCommand.Type] = [], answers: [any StateAnswer.Type] = [],
        refusals: [any StateRefusal.Type] = [],
        tables: [TableDescription] = [], rows: [any StateRow.Type] = [], migrations: [Migration] = [],
        observers: [any StateObserver] = [],
        context: (any AnyObject & Sendable)? = nil, salvage: Salvage.Step? = nil,
        listOverdueDeletions: OverdueDeletion.Lister? = nil, comparisonRules: [ComparisonRule] = []
    ) {
        self.commands = commands
        self.answers = answers
        self.refusals = refusals
        self.tables = tables
        self.rows = rows
        self.migrations = migrations
        self.observers = observers
        self.context = context
        self.salvage = salvage
        self.listOverdueDeletions = listOverdueDeletions
        self.comparisonRules = comparisonRules
    }

    /// The description of a capability without state.
    package static let none = StateDescription()

    static let kernel = StateDescription(
        commands: [
            AccountCommand.self, ClusterCommand.self, RekeyCommand.self, AnchorTrailCommand.self,
            SetAuditSwitch.self, MigrationStep.self,
            ClusterAccountCommand.self, TimelineCommand.self, ReturnedMembersCommand.self,
        ],
        refusals: [TimelineFailure.self],
        tables: [
            .accounts, .accessKeys, .identities, .nodes, .joinTokens, .cluster, .audit, .proposals, .proposalOrder,
            .meta,
        ],
        rows: [
            ClusterRecord.self, ClusterAccountRow.self, AuditSwitch.self, Rekeying.self, SessionKeys.self,
            TimelineRow.self, RestorePause.self, RestorePauseEnd.self, RevertRecord.self, FormerMembersRow.self,
            RecoveryRecord.self,
        ],
        salvage: { try $0.salvageKernel() })
}
