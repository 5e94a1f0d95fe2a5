/// What this cluster may do, and why not: a pure function of its ``Facts`` (regions.md section 8).
///
/// Health, findings, tasks and calls get this value from ``StateStore/permissions()``, and never read the stored states
/// behind it. A new reason to hold back is a fact, a case of ``Hold``, a line of ``Hold/blocks(_:)``,
/// and its ``Hold/advice(region:)``.
package struct ClusterPermissions: Equatable, Sendable {
    package enum Activity: CaseIterable, Sendable {
        /// Pass `/health`, and answer clients for every name.
        case serve
        /// Accept any change to secrets, parameters, keys or identities. An item's own role may still refuse it.
        case write
        /// Send changes to a paired region.
        case deliver
        /// Run rotation functions.
        case rotate
        /// Back up as the cluster that serves the region. A held cluster's backups are labelled, and a restore takes
        /// them only by name.
        case ship
        /// Carry out scheduled deletions; see ``StateStore/deletionHold(at:)``.
        case delete
        /// Remove old backups.
        case pruneBackups
        /// Remove other records because of their age, such as audit files.
        case pruneByAge
        /// Send findings to the notification receivers.
        case notify
    }

    /// A reason to hold back. Where several block an activity, the first one is reported.
    package enum Hold: CaseIterable, Sendable {
        /// A successor has replaced this cluster.
        case superseded
        /// The cluster was restored, and its original may still run.
        case copy
        /// A standby has taken over, and this region has not rejoined it.
        case takenOver
        /// The cluster started behind its backup or a region.
        case reverted
        /// A restored cluster has become the successor, but its operator has not finished the resume.
        case resumeUnfinished
        /// The clocks have jumped, and the operator has not confirmed the new time.
        case clockJumped
        /// The region may have changes that this restored or recovered cluster lacks.
        case regionAwaitsResume
        /// The operator has paused the region.
        case regionPaused
        /// The region has received more than this cluster remembers, and the two are being compared.
        case regionAhead
        /// The secret's rotation has waited for the operator since a promotion.
        case rotationDormant
        /// The secret's standby has not confirmed, since this node started, that it has not taken over.
        case standbyUnconfirmed

        package func blocks(_ activity: Activity) -> Bool {
            let blocked: [Activity] =
                switch self {
                // A superseded cluster still notifies, so that it reports itself.
                case .superseded: [.serve, .write, .deliver, .rotate, .ship, .delete]
                case .copy: [.deliver, .rotate, .ship, .delete, .notify]
                case .takenOver: [.serve]
                case .reverted: [.deliver, .rotate, .delete, .pruneBackups]
                case .resumeUnfinished: [.rotate, .delete, .notify]
                case .clockJumped: [.delete, .pruneBackups, .pruneByAge]
                case .regionAwaitsResume, .regionPaused, .regionAhead: [.deliver]
                case .rotationDormant, .standbyUnconfirmed: [.rotate]
                }
            return blocked.contains(activity)
        }
    }

    package struct Permission: Equatable, Sendable {
        /// Why the activity must wait; nil if it is allowed.
        package let hold: Hold?

        package var isAllowed: Bool { hold == nil }
    }

    /// The states of the whole cluster.
    package struct Facts: Equatable, Sendable {
        package var role = ClusterTimeline.Role.original
        /// Whether the state has a ``RestorePause``.
        package var hasRestorePause = false
        package var isReverted = false
        package var hasClockJumped = false
        /// The standbys that have taken over from this region, sorted.
        package var takenOverBy: [String] = []

        package init() {}
    }

    /// The state of the deliveries to one paired region.
    package enum RegionState: CaseIterable, Sendable { case active, paused, awaitingResume }

    /// In the order of ``Hold``'s cases.
    package let holds: [Hold]
    /// The standbys behind ``Hold/takenOver``; empty without that hold.
    package let takenOverBy: [String]

    package init(_ facts: Facts) {
        let isActive = facts.role == .original || facts.role == .successor
        let isRestoredCopy = facts.role == .copy && !facts.isReverted
        // A copy serves what its backup had, since that is a way to rescue it.
        takenOverBy = isRestoredCopy ? [] : facts.takenOverBy
        var holds: [Hold] = []
        if facts.role == .superseded { holds.append(.superseded) }
        // A reverted cluster is stored as a copy, but it is the one that the clients use.
        if isRestoredCopy { holds.append(.copy) }
        if !takenOverBy.isEmpty { holds.append(.takenOver) }
        if facts.isReverted { holds.append(.reverted) }
        if facts.hasRestorePause, isActive, !facts.isReverted { holds.append(.resumeUnfinished) }
        if facts.hasClockJumped { holds.append(.clockJumped) }
        self.holds = holds
    }

    package subscript(activity: Activity) -> Permission { Permission(hold: holds.first { $0.blocks(activity) }) }

    package var serve: Permission { self[.serve] }
    package var write: Permission { self[.write] }
    package var rotate: Permission { self[.rotate] }
    package var ship: Permission { self[.ship] }
    package var delete: Permission { self[.delete] }
    package var pruneBackups: Permission { self[.pruneBackups] }
    package var pruneByAge: Permission { self[.pruneByAge] }
    package var notify: Permission { self[.notify] }

    /// Whether changes may go to one region.
    ///
    /// - Parameter isAhead: Whether the current session has found the region's rollback counter ahead.
    package func deliver(to region: RegionState, isAhead: Bool = false) -> Permission {
        // A restore or revert pauses every region, so an active one has been paired or resumed since.
        var holds = holds.filter { region != .active || $0 != .copy && $0 != .reverted }
        if region == .awaitingResume { holds.append(.regionAwaitsResume) }
        if region == .paused { holds.append(.regionPaused) }
        if isAhead { holds.append(.regionAhead) }
        return Permission(hold: holds.first { $0.blocks(.deliver) })
    }

    /// Whether one secret may be rotated.
    package func rotateSecret(isDormant: Bool, awaitsStandby: Bool) -> Permission {
        var holds = holds
        if isDormant { holds.append(.rotationDormant) }
        if awaitsStandby { holds.append(.standbyUnconfirmed) }
        return Permission(hold: holds.first { $0.blocks(.rotate) })
    }
}

extension ClusterPermissions.Hold: CustomStringConvertible {
    /// A clause that can follow "because".
    package var description: String {
        switch self {
        case .superseded: "a successor has replaced this cluster"
        case .copy: "this cluster is a restored copy"
        case .takenOver: "a standby has taken over from this region"
        case .reverted: "this cluster was reverted to an earlier state"
        case .resumeUnfinished: "this cluster has not been fully resumed since its restore"
        case .clockJumped: "the clocks have jumped"
        case .regionAwaitsResume: "the region has not been resumed since a restore or recovery"
        case .regionPaused: "the region is paused"
        case .regionAhead: "the region is ahead of this cluster"
        case .rotationDormant: "the rotation is dormant since a promotion"
        case .standbyUnconfirmed: "the standby has not confirmed this region's role"
        }
    }
}
