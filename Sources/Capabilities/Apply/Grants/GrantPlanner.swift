internal import AccessGrants
internal import AccessRequests
internal import CommandLine
internal import IAM
internal import Identities
internal import SignIn
internal import State

/// The changes that make an account's grants match a file.
struct GrantPlan: Codable, Equatable, Sendable {
    /// The removals that must precede a change of sign-in or of a provider.
    var withdrawals: [Change<DeclaredGrant>] = []
    var changes: [Change<DeclaredGrant>] = []
    /// Its notes are the rights that the file does not control.
    var remarks = Remarks()
    var revocationChanges: [RevocationChange]?
    /// The ``OtherRights/serviceRoles``.
    var serviceRoles: [String]?
    /// The approvals that the plan bypasses in a way that is not refused. Nil if that was not checked.
    var bypasses: [String]?
    /// What precedes the name in the ARN of a repository's role.
    var roleArnPrefix: String?
    /// Only in an export.
    var grants: [DeclaredGrant]?
    /// Only in an export: the names of the files that manage any of the grants.
    var managedBy: [String]?
}

/// Makes a ``GrantPlan``, and rehearses it on a copy of the account.
struct GrantPlanner {
    private typealias GrantChange = Change<DeclaredGrant>

    /// The account as it is after the plan.
    private(set) var editor: GrantEditor
    private(set) var plan = GrantPlan()
    /// The file's valid grants, normalized. One that would undo a revocation is left out, or has its present terms.
    private var declared: [DeclaredGrant] = []
    private var indexByKey: [[UInt8]: Int] = [:]
    private var hasExceededQuota = false
    /// The grants of the file that are not in force as declared.
    private var unapplied: [DeclaredGrant] = []
    /// The revocations that the file would undo.
    private var undoneRevocationIDs: Set<String> = []
    /// The names of the teams and people whose grant ends or gets other terms.
    private var losingGrantees: Set<String> = []
    private var doesRoleLose = false
    /// What a write would do to an approval in any order.
    private var unavoidableBypass: ApprovalBypass?

    /// - Parameter changesIdentities: Whether the same file changes who counts as a grantee.
    init(_ grants: [DeclaredGrant], file fileName: String, editor: GrantEditor, changesIdentities: Bool) {
        self.editor = editor
        let valid = validate(grants)
        holdBackConflicts(among: valid, of: fileName)
        let existing = editor.list()
        plan.remarks.notes = existing.notes
        var changes = Reconciler(fileName: fileName, prunes: true).changes(
            from: existing.grants, to: declared, &plan.remarks)
        guard plan.remarks.problems.isEmpty else { return }
        changes = postponingReplacedGrants(in: changes)
        planRevocations(of: fileName, declaring: valid)
        reportEditedGrants(of: fileName)
        order(changes, changesIdentities: changesIdentities)
        guard plan.remarks.problems.isEmpty else { return }
        plan.checkApprovals(
            from: editor.identities, to: self.editor.identities, issuer: editor.signIn?.issuerName, at: editor.now)
        guard plan.remarks.problems.isEmpty, let bypass = unavoidableBypass else { return }
        plan.remarks.problems.append(
            .init(message: "during the run, \(bypass.sentence); first apply the file without one of the two"))
    }

    /// Divides the valid grants into ``declared`` and ``unapplied``.
    private mutating func holdBackConflicts(among grants: [DeclaredGrant], of fileName: String) {
        var check = RevocationRule(editor, file: fileName, declaring: grants)
        for grant in grants {
            do {
                let conflict = try check.conflict(of: grant)
                undoneRevocationIDs.formUnion(conflict?.revocationIDs ?? [])
                var reason = conflict?.reason
                switch try editor.lookUp(grant) {
                case .editable(let present): declared += [conflict == nil ? grant : present?.item].compactMap { $0 }
                case .reserved(let obstacle): reason = grant.kind.isForPeople ? reason ?? obstacle : obstacle
                }
                guard let reason else { continue }
                unapplied.append(grant)
                plan.remarks.addUnapplied(grant, reason: reason)
            } catch { addProblem(error, of: grant, at: indexByKey[grant.key]) }
        }
    }

    /// Keeps a grant that an unapplied, wider one is to replace. Its removal would cut off access that the file gives,
    /// or that a hand has chosen to leave.
    private mutating func postponingReplacedGrants(in changes: [GrantChange]) -> [GrantChange] {
        var kept: [GrantChange] = []
        for change in changes {
            if change.new == nil, let old = change.item, let wider = unappliedReplacement(of: old) {
                plan.remarks.drift.append("\(old.label) stays until \(wider.label) can be applied")
            } else {
                kept.append(change)
            }
        }
        return kept
    }

    private func unappliedReplacement(of grant: DeclaredGrant) -> DeclaredGrant? {
        guard !unapplied.isEmpty else { return nil }
        let isNarrowed = (try? editor.revocation(of: grant)).map { undoneRevocationIDs.contains($0.id) } ?? false
        return unapplied.first { $0.includes(grant, ignoringTerms: isNarrowed) }
    }

    /// Makes each revocation name the file exactly if the file would undo it, or must retain it. A renamed file thus
    /// takes it over.
    private mutating func planRevocations(of fileName: String, declaring grants: [DeclaredGrant]) {
        let revocations = editor.identities.allRevocations
        guard !revocations.isEmpty else { return }
        let check = RevocationRule(editor)
        var changes: [RevocationChange] = []
        for revocation in revocations {
            let old = revocation.managedBy
            let isUndone = undoneRevocationIDs.contains(revocation.id)
            var retention: RevocationRule.Retention?
            do {
                if !isUndone { retention = try check.retention(of: revocation, by: fileName, declaring: grants) }
            } catch { continue }
            let new = (old.filter { $0 != fileName } + (isUndone || retention != nil ? [fileName] : [])).sorted()
            let change = RevocationChange(
                revocationId: revocation.id, label: revocation.label, oldFiles: old, newFiles: new,
                revision: revocation.details?.revision)
            // The editor refuses only a name beyond the limit, and the other names keep the revocation.
            if new != old || retention == .lineIsReplaced, (try? editor.apply(change)) != nil { changes.append(change) }
        }
        plan.revocationChanges = changes
    }

    /// An edited grant that has left the file fails the run, since no plan removes what somebody wrote by hand.
    private mutating func reportEditedGrants(of fileName: String) {
        func key(_ holder: PolicyHolder?, _ policyName: String?) -> [String?] {
            [holder?.kindName, holder?.name.lowercased(), policyName]
        }
        let reported = Set(
            unapplied.filter { !$0.kind.isForPeople }.map {
                key(try? editor.holder(of: $0), try? editor.policy(of: $0).policyName)
            })
        for (source, files) in editor.identities.editedGrants
        where files.contains(fileName) && !reported.contains(key(source.holder, source.policyName)) {
            plan.remarks.drift.append(
                "\(source.policyLabel) is no longer in the file, but was edited by hand; "
                    + "remove it with 'conclave access revoke'")
            plan.remarks.unappliedCount += 1
        }
    }

    private mutating func order(_ changes: [GrantChange], changesIdentities: Bool) {
        let ending = changes.filter(\.endsOldItem).compactMap(\.item)
        losingGrantees = Set(ending.filter(\.kind.isForPeople).map(\.name))
        doesRoleLose = ending.contains { $0.kind == .role }
        let all = changes.filter { $0.new == nil }
        let (removals, adminRemovals) = (all.filter { !$0.removesAdmin }, all.filter(\.removesAdmin))
        // Grants without conditions come first, so that an administrator has the new right before the old one changes.
        let puts = changes.filter { $0.new != nil }.sorted { Self.rank($0) < Self.rank($1) }
        if changesIdentities {
            let replaced = puts.filter(\.endsOldItem).map { GrantChange(old: $0.old) }
            plan.withdrawals = rehearse(removals + adminRemovals + replaced)
            plan.changes = rehearse(puts)
            return
        }
        // Adding first lets one pattern replace another without a gap. A full quota reverses the order.
        let start = self
        plan.changes = rehearse(puts + removals + adminRemovals)
        guard hasExceededQuota else { return }
        self = start
        plan.changes = rehearse(removals + puts + adminRemovals)
    }

    private static func rank(_ change: GrantChange) -> Int {
        change.item?.approval != nil ? 2 : change.item?.requireMfa == true ? 1 : 0
    }

    /// - Returns: The valid grants, normalized.
    private mutating func validate(_ grants: [DeclaredGrant]) -> [DeclaredGrant] {
        var valid: [DeclaredGrant] = []
        var trustByRole: [String: RepositoryTrust] = [:]
        for (index, written) in grants.enumerated() {
            do {
                let grant = try editor.normalized(written)
                guard indexByKey.updateValue(index, forKey: grant.key) == nil else {
                    throw CommandFailure("the grant appears twice; keep one")
                }
                if let trust = try grant.repositoryTrust() {
                    try editor.checkPin(of: trust)
                    guard trustByRole.updateValue(trust, forKey: trust.roleName) ?? trust == trust else {
                        throw CommandFailure("give each grant to these jobs the same 'repository-id'")
                    }
                }
                valid.append(grant)
            } catch { addProblem(error, of: written, at: index) }
        }
        return valid
    }

    /// A node refuses each single write that defeats an approval, so such a write waits for those that end the conflict.
    private mutating func rehearse(_ changes: [GrantChange]) -> [GrantChange] {
        var made: [GrantChange] = []
        var waiting: [GrantChange] = []
        var hasRemovedAdmin = false
        for change in changes {
            // The caller may need a waiting grant to go on.
            if change.removesAdmin, !hasRemovedAdmin {
                hasRemovedAdmin = true
                waiting = retry(waiting, &made)
            }
            if !rehearse(change, &made) { waiting.append(change) }
        }
        for change in retry(waiting, &made) { _ = rehearse(change, &made, mayWait: false) }
        return made
    }

    /// - Returns: The changes that must still wait.
    private mutating func retry(_ changes: [GrantChange], _ made: inout [GrantChange]) -> [GrantChange] {
        let waiting = changes.filter { !rehearse($0, &made) }
        // A chain of changes that wait for each other often runs in one direction.
        return waiting.count == changes.count ? waiting : retry(waiting.reversed(), &made)
    }

    /// Looks the grant up again, since an earlier change may have withdrawn it, or pinned its repository.
    ///
    /// - Returns: False if the change must wait.
    private mutating func rehearse(_ change: GrantChange, _ made: inout [GrantChange], mayWait: Bool = true) -> Bool {
        guard let grant = change.item, plan.remarks.problems.isEmpty else { return true }
        var change = change
        do {
            if case .editable(let current) = try editor.lookUp(grant) { change.old = current }
            guard change.old != change.new else { return true }
            let old = mayConflict(grant) ? editor : nil
            try editor.applyIgnoringApprovals(change)
            if let old, let bypass = try editor.refusedBypass(by: change, since: old.identities) {
                if mayWait {
                    editor = old
                    return false
                }
                unavoidableBypass = bypass
            }
            made.append(change)
        } catch {
            hasExceededQuota = (error as? IdentityFailure)?.code == .limitExceeded
            addProblem(error, of: grant, at: indexByKey[grant.key])
        }
        return true
    }

    /// Whether the grant may conflict with one that ends. The check of the final state finds all other conflicts.
    private func mayConflict(_ grant: DeclaredGrant) -> Bool {
        grant.kind == .role ? !losingGrantees.isEmpty : doesRoleLose || losingGrantees.contains(grant.name)
    }

    private mutating func addProblem(_ error: any Error, of grant: DeclaredGrant, at index: Int?) {
        plan.remarks.problems.append(
            .init(grantIndex: index, message: "\(grant.label): \(GrantEditor.message(of: error))"))
    }
}

extension Change where Item == DeclaredGrant {
    /// Whether a grant ends, or gets other terms.
    var endsOldItem: Bool { old != nil && !changesOnlyOwners }

    fileprivate var removesAdmin: Bool { new == nil && item?.right == .admin }
}

extension GrantPlan {
    /// Omits grants of another issuer, which the file would give to namesakes at the current one.
    init(exporting editor: GrantEditor) {
        self.init()
        let existing = editor.list()
        remarks.notes = existing.notes
        grants = []
        managedBy = Set(existing.grants.flatMap(\.managedBy)).sorted()
        for grant in existing.grants.map(\.item) {
            if grant.kind.isForPeople, grant.issuer != editor.signIn?.issuerName {
                remarks.notes.append("\(grant.label) is for \(grant.issuer ?? ""), which sign-in does not use")
            } else {
                grants?.append(grant)
            }
        }
    }
}
