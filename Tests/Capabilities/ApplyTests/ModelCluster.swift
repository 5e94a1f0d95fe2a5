import Identities
import SignIn
import Testing

@testable import Apply
@testable import Providers

/// An account and its sign-in settings, which real plans change step by step.
struct ModelCluster {
    static let signInSection = """
        sign-in: {issuer: "https://a.example", client-id: c, public-url: "https://c.example", mfa-amr: otp, \
        public-client: true}
        """

    var identities = AccountIdentities(account: "123456789012", partition: "aws")
    var node = NodeState()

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
        let planner = file.grants.map {
            GrantPlanner(
                $0, Reconciler(fileName: name, prunes: prunes), editor: editor,
                changesIdentities: effect.changesIdentities)
        }
        return Plan(node: nodePlan, grants: planner?.plan)
    }

    @discardableResult
    mutating func apply(_ sections: String, name: String = "main", prunes: Bool = true) throws -> Plan {
        let plan = try plan(sections, name: name, prunes: prunes)
        try #require(plan.remarks.problems == [] && plan.remarks.blockers == [])
        for step in plan.steps { try perform(step) }
        return plan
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
        case .provider, .schedule, .receiver: Issue.record("the model has no \(step.summary.item)")
        }
    }
}

extension Plan {
    var actions: [ChangeSummary.Action] { steps.map(\.summary.action) }
}
