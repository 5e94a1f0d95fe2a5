internal import API
internal import AccessGrants
internal import CommandLine
internal import IAM
internal import Identities
internal import Providers
internal import SignIn
internal import State

/// Asks a node for a ``GrantPlan``.
struct GrantQuery: Codable, Sendable {
    /// The size of ``grants`` as quoted JSON. It leaves room for the rest of a request of 1 MiB.
    static let grantsByteCountMax = 900 << 10

    /// What the same file changes on the node before it adds grants.
    struct NodeChanges: Codable {
        var signIn: SignInSettings?
        var providerNames: [String] = []
        var changesIdentities = false
    }

    /// The file's declared name.
    var name: String
    /// Nil for an export.
    var grants: [DeclaredGrant]?
    /// Lets grants lose an approval or a second factor. A node of release 0.13.0 removes no grant without it.
    var prune: Bool?

    /// - Parameter call: Nil on the admin socket.
    func answer(in account: AccountID, _ services: Services, after node: NodeChanges, call: Call?) throws -> GrantPlan {
        let store = services.state.store
        guard let identities = try services.identities.account(account)?.identities else {
            throw CommandFailure("there is no account \(account)")
        }
        let editor = GrantEditor(
            identities: identities, signIn: try node.signIn ?? store.signIn.settings(),
            now: services.now().millisecondsSince1970 / 1_000)
        guard let grants else {
            var export = GrantPlan(exporting: editor)
            try addOtherRights(of: identities, to: &export, store, call)
            return export
        }
        let planner = GrantPlanner(
            grants, file: name, editor: editor, changesIdentities: node.changesIdentities)
        var plan = planner.plan
        guard plan.remarks.problems.isEmpty else { return plan }
        try addOtherRights(of: planner.editor.identities, to: &plan, store, call)
        plan.roleArnPrefix = editor.arn("role/")
        guard !(plan.withdrawals + plan.changes).isEmpty || plan.revocationChanges?.isEmpty == false else {
            return plan
        }

        if prune != true { plan.remarks.blockers += plan.lostSafeguards }
        // The state machine refuses changes to a copied account.
        if let home = try store.schema.pairedClusters?.homeCluster(of: account, in: store) {
            plan.remarks.blockers.append("region \(home) is home to the account \(account); change it there")
        }
        do { try call?.authorize(planner.editor, since: identities, previewDeadline: .now + .seconds(1)) } catch {
            plan.remarks.blockers.append("you cannot apply this plan: \(GrantEditor.message(of: error))")
        }
        let warnings =
            try peopleWarnings(planner, in: account, services)
            + repositoryWarnings(
                planner, allowed: node.providerNames + ProviderSettings.all(in: store).map(\.settings.name))
        var seen: Set<String> = []
        plan.remarks.warnings += warnings.filter { seen.insert($0).inserted }
        return plan
    }

    private func addOtherRights(
        of identities: AccountIdentities, to plan: inout GrantPlan, _ store: StateStore, _ call: Call?
    ) throws {
        let others = try OtherRights(identities, in: store, for: call)
        plan.remarks.notes = OtherRights.shortened(others.policies.map(\.text) + others.resources + plan.remarks.notes)
        plan.serviceRoles = OtherRights.shortened(others.serviceRoles)
    }

    /// Checks the file's grants once, and every other grant whose approval they might bypass.
    private func peopleWarnings(_ planner: GrantPlanner, in account: AccountID, _ services: Services) throws -> [String]
    {
        let editor = planner.editor
        guard let settings = editor.signIn else { return [] }
        let sessions = try services.state.store.signIn.sessions(at: services.now(), limit: GrantWarnings.signInCountMax)
        {
            $0.role.account == account
        }
        var check = GrantWarnings(editor.identities, settings, signedIn: sessions.map(\.person), at: editor.now)
        return editor.identities.allGrants.filter { $0.approval != nil || $0.managedBy?.contains(name) == true }
            .flatMap { check.warnings(about: $0) }
    }

    private func repositoryWarnings(_ planner: GrantPlanner, allowed: [String]) throws -> [String] {
        try planner.plan.changes.compactMap { try $0.new?.item.repositoryTrust() }.flatMap { trust -> [String] in
            let hasKeys = planner.editor.identities.openIDProvider(ofIssuer: trust.issuerURL)?.keySet != nil
            if hasKeys || allowed.contains(trust.issuer) { return trust.warnings }
            return trust.warnings + ["jobs are refused until an operator adds \(trust.issuerURL) to 'providers'"]
        }
    }
}
