import SeededRandom
import Testing

@testable import Policies

/// What must hold between decisions, whatever the policies are (iam.md section 8.1).
struct MetamorphicTests {
    /// Policies around a request, as parts that can be changed.
    private struct Case {
        var identity: [RandomScenes.Part]
        var resource: [RandomScenes.Part]
        var boundary: [RandomScenes.Part]?
        var session: [RandomScenes.Part]?
        let request: AccessRequest
        let values: [String: ContextValue]

        init(_ random: inout RandomScenes) {
            identity = random.parts(0...4)
            resource = random.parts(0...3)
            boundary = random.pick([true, false, false]) ? random.parts(1...3) : nil
            session = random.pick([true, false, false]) ? random.parts(1...3) : nil
            request = random.request()
            values = random.values()
        }

        func decide(spelling: (String) -> String = { $0 }) throws -> Decision {
            func texts(_ parts: [RandomScenes.Part], hasPrincipal: Bool = false) -> [String] {
                parts.map { $0.text(hasPrincipal: hasPrincipal, spelling: spelling) }
            }
            let scene = Scene(
                identity: texts(identity), resource: texts(resource, hasPrincipal: true), boundary: boundary.map { texts($0) },
                session: session.map { texts($0) })
            return try scene.decide(request, values)
        }
    }

    /// Runs `check` on many cases, and sees that both answers occur.
    private func forManyCases(_ seed: UInt64, _ check: (inout RandomScenes, Case, Decision) throws -> Void) throws {
        var random = RandomScenes(generator: SplitMix(seed: seed))
        var allowedCount = 0
        for _ in 0..<80 {
            let one = Case(&random)
            let decision = try one.decide()
            allowedCount += decision.isAllowed ? 1 : 0
            try check(&random, one, decision)
        }
        #expect(5...75 ~= allowedCount, "both answers occur")
    }

    /// Adds a statement somewhere, where there are policies already.
    private func add(_ part: RandomScenes.Part, to one: Case, _ random: inout RandomScenes) -> Case {
        var changed = one
        switch random.pick([0, 1, 2, 3]) {
        case 0: changed.identity.append(part)
        case 1: changed.boundary?.append(part)
        case 2: changed.session?.append(part)
        default: changed.resource.append(part)
        }
        return changed
    }

    @Test(arguments: sampled(1...2))
    func `a denial more allows nothing`(seed: UInt64) throws {
        try forManyCases(seed) { random, one, decision in
            let changed = try add(random.part(isAllow: false), to: one, &random).decide()
            #expect(decision.isAllowed || !changed.isAllowed)
        }
    }

    @Test(arguments: sampled(1...2))
    func `an allowance more denies nothing`(seed: UInt64) throws {
        try forManyCases(seed) { random, one, decision in
            let changed = try add(random.part(isAllow: true), to: one, &random).decide()
            #expect(!decision.isAllowed || changed.isAllowed)
        }
    }

    @Test(arguments: sampled(1...2))
    func `the order of statements does not count`(seed: UInt64) throws {
        try forManyCases(seed) { random, one, decision in
            var changed = one
            changed.identity.shuffle(using: &random.generator)
            changed.resource.shuffle(using: &random.generator)
            changed.boundary?.shuffle(using: &random.generator)
            changed.session?.shuffle(using: &random.generator)
            let other = try changed.decide()
            #expect(Verdict(other) == Verdict(decision))
        }
    }

    @Test(arguments: sampled(1...2))
    func `the case of actions and condition keys does not count`(seed: UInt64) throws {
        try forManyCases(seed) { _, one, decision in
            let (upper, lower) = (try one.decide { $0.uppercased() }, try one.decide { $0.lowercased() })
            #expect(upper == decision && lower == decision)
        }
    }

    @Test(arguments: sampled(1...2))
    func `a session policy that allows everything changes nothing`(seed: UInt64) throws {
        try forManyCases(seed) { random, one, _ in
            var (without, with) = (one, one)
            without.session = nil
            var part = random.part(isAllow: true)
            (part.actions, part.isActionInverted, part.resources, part.isResourceInverted, part.condition) = (["*"], false, ["*"], false, nil)
            with.session = [part]
            let (one, other) = (try with.decide(), try without.decide())
            #expect(one == other)
        }
    }

    /// The index of a set only leaves out what has no say, and an explanation tells what decided.
    @Test(arguments: sampled(1...2))
    func `an explanation agrees with the decision`(seed: UInt64) throws {
        var random = RandomScenes(generator: SplitMix(seed: seed))
        for _ in 0..<100 {
            let policies = try (0..<random.pick([0, 1, 5, 20])).map { _ in
                try Policy(stored: Example.document(random.parts(1...5).map { $0.text(hasPrincipal: false) }.joined(separator: ",")), for: .identity)
            }
            let (request, values) = (random.request(), random.values())
            let set = PolicySet(policies)
            let findings = set.findings(on: request, context(values))
            let explanation = CallerPolicies(identity: set).explain(request, context: context(values))
            #expect(explanation.statements.count == policies.reduce(0) { $0 + $1.statements.count })
            let applying = explanation.statements.filter { $0.applicability == .applies(.caller) }
            let (grants, denials) = (applying.filter(\.isAllow).map(\.reference.place), applying.filter { !$0.isAllow }.map(\.reference.place))
            #expect(findings.denial.map(denials.contains) ?? denials.isEmpty)
            if findings.denial == nil { #expect(findings.grant.map { grants.contains($0.place) } ?? grants.isEmpty) }
            if case .explicitlyDenied(let statement) = explanation.decision { #expect(denials.contains(statement.place)) }
        }
    }

    @Test func `a statement with very many actions and resources is found`() throws {
        let actions = (0..<40).map { #""secretsmanager:A\#($0)""# }.joined(separator: ",")
        let resources = (0..<40).map { #""arn:aws:secretsmanager:*:*:secret:\#($0)-*""# }.joined(separator: ",")
        let scene = Scene(identity: [Example.statement(action: "[\(actions)]", resource: "[\(resources)]")])
        for (number, isAllowed) in [(0, true), (39, true), (40, false)] {
            let secret = Example.resource("arn:aws:secretsmanager:eu-north-1:123456789012:secret:\(number)-AbC123")
            #expect(try scene.decide(Example.request(Example.user, Action("secretsmanager:A7"), on: secret)).isAllowed == isAllowed)
        }
    }

    @Test func `of statements that say the same the first decides`() throws {
        let condition = #"{"Bool":{"aws:SecureTransport":"false"}}"#
        let ifExists = #"{"BoolIfExists":{"aws:SecureTransport":"false"}}"#
        let repeated = try Policy(Example.document(Example.statement("Deny", condition: condition), Scene.allow), for: .identity)
        let other = try Policy(Example.document(Example.statement("Deny", condition: ifExists), Scene.allow), for: .identity)
        let policies = CallerPolicies(identity: PolicySet([repeated, repeated, other]))
        for (values, verdict, policy) in [
            (["aws:SecureTransport": "true"], .allowed(.identity), 0), (["aws:SecureTransport": "false"], .denied(.identity), 0),
            ([:], .denied(.identity), 2),
        ] as [([String: ContextValue], Verdict, Int)] {
            let decision = policies.decide(Example.request(), context: context(values))
            #expect(Verdict(decision) == verdict)
            #expect(decision.statement?.place.policy == policy)
        }
    }
}

extension Decision {
    /// The one that decided, if any did.
    fileprivate var statement: StatementReference? {
        switch self {
        case .allowed(.statement(let statement)), .explicitlyDenied(let statement): statement
        case .allowed, .implicitlyDenied, .tooCostly: nil
        }
    }
}
