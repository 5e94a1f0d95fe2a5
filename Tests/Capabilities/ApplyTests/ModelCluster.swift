import IAM
import SignIn
import State
import Testing

@testable import AccessGrants
@testable import Apply
@testable import Identities
@testable import Providers

/// An account and its sign-in settings, which real plans change step by step.
struct ModelCluster {
    static let signInSection = """
        sign-in: {issuer: "https://a.example", client-id: c, public-url: "https://c.example", mfa-amr: otp, \
        public-client: true}
        """

    var identities = AccountIdentities(account: "123456789012", partition: "aws")
    var node = NodeState(applied: AppliedSettings())

    init() throws {
        let trust = #"{"Statement":{"Effect":"Allow","Principal":{"AWS":"*"},"Action":"sts:AssumeRole"}}"#
        _ = try identities.createRole("app", trustPolicy: trust, id: "AROAAPP", at: 0)
        _ = try identities.createUser("app", id: "AIDAAPP", at: 0)
        try apply(Self.signInSection)
    }

    var editor: GrantEditor { GrantEditor(identities: identities, signIn: node.signIn?.settings, now: 1_000) }
    var grants: [DeclaredGrant] { editor.list().grants.map(\.item) }

    func plan(_ sections: String, name: String = "main", prunes: Bool = true, allowsNewIssuer: Bool = true) throws
        -> Plan
    {
        let file = try ApplyFile("name: \(name)\n\(sections)", path: "f")
        let nodePlan = NodePlan(file, node, FileSecrets(), prunes: prunes, allowsNewIssuer: allowsNewIssuer)
        let effect = nodePlan.effectOnGrants
        let editor = GrantEditor(identities: identities, signIn: effect.signIn ?? editor.signIn, now: editor.now)
        let grants = file.grants.map {
            var plan = GrantPlanner($0, file: name, editor: editor, changesIdentities: effect.changesIdentities).plan
            if !prunes { plan.remarks.blockers += plan.lostSafeguards }
            return plan
        }
        return Plan(node: nodePlan, grants: grants)
    }

    @discardableResult
    mutating func apply(_ sections: String, name: String = "main", prunes: Bool = true) throws -> Plan {
        let plan = try plan(sections, name: name, prunes: prunes)
        try #require(plan.remarks.problems == [] && plan.remarks.blockers == [])
        for step in plan.steps { try perform(step) }
        record(plan.updates)
        return plan
    }

    mutating func record(_ updates: [AppliedSettings.Update]) {
        for update in updates {
            switch update {
            case .signIn(let settings, let file): node.applied?.signIn[file] = settings
            case .providers(let names, let file): node.applied?.providers[file] = names
            case .receivers(let names, let file): node.applied?.receivers[file] = names
            }
        }
    }

    /// Changes the account as one call to the API does, or did at feature level 11.
    mutating func byHand(at level: FeatureLevel = .newest, _ change: (inout GrantEditor) throws -> Void) throws {
        _ = identities.takeChanges()
        var editor = editor
        try change(&editor)
        var tracked = editor.identities
        tracked.trackRevocations(since: identities, by: "ann", at: 0)
        guard level < .v0_13 else { return identities = tracked }
        // That level stored no details, and no revocation of a provider.
        for var revocation in tracked.allRevocations where revocation.granteeKind != GrantRevocation.providerKind {
            revocation.details = nil
            editor.identities.put(revocation)
        }
        identities = editor.identities
    }

    /// Revokes one entry of `grants` and gives another in the same write, as the console does.
    mutating func replaceByHand(_ old: String?, with new: String?, at level: FeatureLevel = .newest) throws {
        let (removed, added) = (try old.map(grant), try new.map(grant))
        try byHand(at: level) { editor in
            let stored = try removed.flatMap { $0.kind.isForPeople ? try editor.storedAccessGrant($0) : nil }
            if let removed, case .editable(let present?) = try editor.lookUp(removed) {
                let holder = removed.kind.isForPeople ? nil : try editor.holder(of: removed)
                if let stored { editor.identities.removeGrant(matching: stored) }
                if let holder {
                    let name = try editor.policy(of: present.item).policyName
                    try editor.removePolicy(named: name, from: holder, deletesUnused: true)
                }
            }
            guard let added else { return }
            guard added.kind.isForPeople else {
                if let trust = try added.repositoryTrust() { try editor.ensureRole(of: trust) }
                _ = try editor.give(editor.policy(of: added), to: editor.holder(of: added), overwritesEdited: true)
                return
            }
            _ = try editor.identities.putGrant(editor.makeAccessGrant(added), roleID: "AROAPEOPLE", at: 0)
            if let stored { editor.identities.setManagedBy(stored.managedBy ?? [], ofGrantMatching: stored) }
        }
    }

    /// Reads an entry of `grants` that has one pattern, without its braces.
    func grant(_ entry: String) throws -> DeclaredGrant {
        try editor.normalized(try #require(try ApplyFile("name: a\ngrants: [{\(entry)}]", path: "f").grants?.first))
    }

    mutating func perform(_ step: Plan.Step) throws {
        switch step {
        case .grant(let change):
            var editor = editor
            try editor.apply(change)
            identities = editor.identities
        case .revocation(let change):
            var editor = editor
            try editor.apply(change)
            identities = editor.identities
        case .signIn(let change):
            let signIn = try #require(change.item)
            node.signIn = signIn
            node.providers = [
                .init(
                    settings: .init(issuer: signIn.settings.issuer, connection: signIn.connection),
                    isOnlyForSignIn: true, hasTokenFile: false, managedBy: [])
            ]
        case .forgetSignIn(let file): node.applied?.signIn[file] = nil
        case .provider, .schedule, .receiver: Issue.record("the model has no \(step.summary.item)")
        }
    }
}

extension Plan {
    var actions: [ChangeSummary.Action] { steps.map(\.summary.action) }
}
