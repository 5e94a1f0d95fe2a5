import SeededRandom
import Testing

@testable import Policies

/// Relations between decisions that must hold for any policies (iam.md section 8.1).
struct MetamorphicTests {
    /// A request and its policies, held as statements that a test can modify.
    private struct Case {
        var identity: [RandomScenarios.StatementSpec]
        var resource: [RandomScenarios.StatementSpec]
        var boundary: [RandomScenarios.StatementSpec]?
        var session: [RandomScenarios.StatementSpec]?
        let request: AccessRequest
        let values: [String: ContextValue]

        init(_ random: inout RandomScenarios) {
            identity = random.statements(0...4)
            resource = random.statements(0...3)
            boundary = random.pick([true, false, false]) ? random.statements(1...3) : nil
            session = random.pick([true, false, false]) ? random.statements(1...3) : nil
            request = random.request()
            values = random.values()
        }

        func decide(spelling: (String) -> String = { $0 }) throws -> Decision {
            func texts(_ parts: [RandomScenarios.StatementSpec], hasPrincipal: Bool = false) -> [String] {
                parts.map { $0.text(hasPrincipal: hasPrincipal, spelling: spelling) }
            }
            let scene = PolicyScenario(
                identity: texts(identity), resource: texts(resource, hasPrincipal: true),
                boundary: boundary.map { texts($0) },
                session: session.map { texts($0) })
            return try scene.decide(request, values)
        }
    }

    /// Runs `check` on many random cases, and expects both allowed and denied decisions among them.
    private func forManyCases(_ seed: UInt64, _ check: (inout RandomScenarios, Case, Decision) throws -> Void) throws {
        var random = RandomScenarios(generator: SplitMix(seed: seed))
        var allowedCount = 0
        for _ in 0..<80 {
            let original = Case(&random)
            let decision = try original.decide()
            allowedCount += decision.isAllowed ? 1 : 0
            try check(&random, original, decision)
        }
        #expect(5...75 ~= allowedCount, "both answers occur")
    }

    /// Adds a statement to a random kind of policy. An absent boundary or session policy stays absent.
    private func add(_ part: RandomScenarios.StatementSpec, to original: Case, _ random: inout RandomScenarios) -> Case
    {
        var changed = original
        switch random.pick([0, 1, 2, 3]) {
        case 0: changed.identity.append(part)
        case 1: changed.boundary?.append(part)
        case 2: changed.session?.append(part)
        default: changed.resource.append(part)
        }
        return changed
    }

    @Test(arguments: sampled(1...2))
    func `adding a Deny never allows a request`(seed: UInt64) throws {
        try forManyCases(seed) { random, original, decision in
            let changed = try add(random.statement(isAllow: false), to: original, &random).decide()
            #expect(decision.isAllowed || !changed.isAllowed)
        }
    }

    @Test(arguments: sampled(1...2))
    func `adding an Allow never denies a request`(seed: UInt64) throws {
        try forManyCases(seed) { random, original, decision in
            let changed = try add(random.statement(isAllow: true), to: original, &random).decide()
            #expect(!decision.isAllowed || changed.isAllowed)
        }
    }

    @Test(arguments: sampled(1...2))
    func `statement order does not matter`(seed: UInt64) throws {
        try forManyCases(seed) { random, original, decision in
            var changed = original
            changed.identity.shuffle(using: &random.generator)
            changed.resource.shuffle(using: &random.generator)
            changed.boundary?.shuffle(using: &random.generator)
            changed.session?.shuffle(using: &random.generator)
            let other = try changed.decide()
            #expect(Verdict(other) == Verdict(decision))
        }
    }

    @Test(arguments: sampled(1...2))
    func `actions and condition keys are case-insensitive`(seed: UInt64) throws {
        try forManyCases(seed) { _, original, decision in
            let upper = try original.decide { $0.uppercased() }
            let lower = try original.decide { $0.lowercased() }
            #expect(upper == decision && lower == decision)
        }
    }

    @Test(arguments: sampled(1...2))
    func `a session policy that allows everything changes nothing`(seed: UInt64) throws {
        try forManyCases(seed) { random, one, _ in
            var without = one
            var with = one
            without.session = nil
            var part = random.statement(isAllow: true)
            part.actions = ["*"]
            part.isActionInverted = false
            part.resources = ["*"]
            part.isResourceInverted = false
            part.condition = nil
            with.session = [part]
            let one = try with.decide()
            let other = try without.decide()
            #expect(one == other)
        }
    }

    /// A policy set's index must skip only irrelevant statements, and the explanation must contain the deciding
    /// statement.
    @Test(arguments: sampled(1...2))
    func `an explanation agrees with the decision`(seed: UInt64) throws {
        var random = RandomScenarios(generator: SplitMix(seed: seed))
        for _ in 0..<100 {
            let policies = try (0..<random.pick([0, 1, 5, 20])).map { _ in
                try Policy(
                    stored: Example.document(
                        random.statements(1...5).map { $0.text(hasPrincipal: false) }.joined(separator: ",")),
                    for: .identity)
            }
            let request = random.request()
            let values = random.values()
            let set = PolicySet(policies)
            let findings = set.findings(on: request, context(values))
            let explanation = CallerPolicies(identity: set).explain(request, context: context(values))
            #expect(explanation.statements.count == policies.reduce(0) { $0 + $1.statements.count })
            let applying = explanation.statements.filter { $0.applicability == .applies(.caller) }
            let grants = applying.filter(\.isAllow).map(\.reference.position)
            let denials = applying.filter { !$0.isAllow }.map(\.reference.position)
            #expect(findings.denial.map(denials.contains) ?? denials.isEmpty)
            if findings.denial == nil { #expect(findings.grant.map { grants.contains($0.place) } ?? grants.isEmpty) }
            if case .explicitlyDenied(let statement) = explanation.decision {
                #expect(denials.contains(statement.position))
            }
        }
    }

    @Test func `a statement with very many actions and resources is found`() throws {
        let actions = (0..<40).map { #""secretsmanager:A\#($0)""# }.joined(separator: ",")
        let resources = (0..<40).map { #""arn:aws:secretsmanager:*:*:secret:\#($0)-*""# }.joined(separator: ",")
        let scene = PolicyScenario(identity: [Example.statement(action: "[\(actions)]", resource: "[\(resources)]")])
        for (number, isAllowed) in [(0, true), (39, true), (40, false)] {
            let secret = Example.resource("arn:aws:secretsmanager:eu-north-1:123456789012:secret:\(number)-AbC123")
            #expect(
                try scene.decide(Example.request(Example.user, Action("secretsmanager:A7"), on: secret)).isAllowed
                    == isAllowed)
        }
    }

    @Test func `the first of several equivalent statements decides`() throws {
        let condition = #"{"Bool":{"aws:SecureTransport":"false"}}"#
        let ifExists = #"{"BoolIfExists":{"aws:SecureTransport":"false"}}"#
        let repeated = try Policy(
            Example.document(Example.statement("Deny", condition: condition), PolicyScenario.allow), for: .identity)
        let other = try Policy(
            Example.document(Example.statement("Deny", condition: ifExists), PolicyScenario.allow), for: .identity)
        let policies = CallerPolicies(identity: PolicySet([repeated, repeated, other]))
        for (values, verdict, policy) in [
            (["aws:SecureTransport": "true"], .allowed(.identity), 0),
            (["aws:SecureTransport": "false"], .denied(.identity), 0),
            ([:], .denied(.identity), 2),
        ] as [([String: ContextValue], Verdict, Int)] {
            let decision = policies.decide(Example.request(), context: context(values))
            #expect(Verdict(decision) == verdict)
            #expect(decision.statement?.position.policyIndex == policy)
        }
    }
}

extension Decision {
    /// The statement that decided, if any.
    fileprivate var statement: StatementReference? {
        switch self {
        case .allowed(.statement(let statement)), .explicitlyDenied(let statement): statement
        case .allowed, .implicitlyDenied, .tooCostly: nil
        }
    }
}
