import Policies
import Testing

@testable import Identities

struct SimulationTests {
    private static let secret = "arn:aws:secretsmanager:eu-north-1:123456789012:secret:db-AbC123"
    private static let read = "secretsmanager:GetSecretValue"

    private static func makeSimulation(
        _ principal: String? = nil, documents: [String] = [], boundaries: [String] = [], actions: [String] = [read],
        resources: [String] = []
    ) -> Simulation {
        var simulation = Simulation()
        simulation.principalARN = principal
        simulation.extraPolicies = documents
        simulation.boundaryPolicies = boundaries
        simulation.actions = actions
        simulation.resources = resources
        return simulation
    }

    private static func firstResult(_ simulation: Simulation, _ fixture: AccountFixture = AccountFixture()) throws
        -> SimulationResult
    {
        try #require(try fixture.iam.simulate(simulation, .whole).elements.first)
    }

    @Test(arguments: [
        ("123456789012", true), ("arn:aws:iam::123456789012", true), ("ann", true),
        ("210987654321", false), ("arn:aws:iam::210987654321", false),
    ])
    func `an owner or caller without a complete ARN still has an account`(text: String, isOwn: Bool) throws {
        let allow = #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*","Resource":"*"}]}"#
        for member in [\Simulation.resourceOwner, \.callerARN] {
            var simulation = Self.makeSimulation(documents: [allow], resources: [Example.arn("user/ann")])
            simulation[keyPath: member] = text
            #expect(try Self.firstResult(simulation).resourceResults[0].decision == (isOwn ? .allowed : .implicitDeny))
        }
    }

    @Test func `a malformed owner is refused for a resource that names no account`() {
        var simulation = Self.makeSimulation(resources: ["arn:aws:s3:::bucket"])
        simulation.resourceOwner = "ann"
        #expect(throws: IdentityFailure.invalid("'ann' is not a valid as a Resource Owner.")) {
            try Self.firstResult(simulation)
        }
    }

    @Test("a principal is simulated with its groups and boundary") func principals() throws {
        var fixture = AccountFixture()
        let ann = try fixture.user("ann").identity.arn
        let ops = try fixture.group("ops").arn
        try fixture.iam.addUser("ann", toGroup: "ops")
        #expect(try Self.firstResult(Self.makeSimulation(ann), fixture).decision == .implicitDeny)
        try fixture.iam.putInlinePolicy("read", Example.allowRead, on: .group("ops"))
        let result = try Self.firstResult(Self.makeSimulation(ann, resources: [Self.secret]), fixture)
        #expect(result.decision == .allowed)
        #expect(result.resourceResults.map { $0.decidingStatements.map(\.policyName) } == [["group_ops_read"]])
        #expect(result.resourceResults.map(\.isWithinBoundary) == [nil])
        #expect(try Self.firstResult(Self.makeSimulation(ops), fixture).decision == .allowed)

        try fixture.iam.setBoundary(
            try fixture.policy("none", Example.allowRead.replacing("secretsmanager", with: "sts")), ofUser: "ann")
        let bounded = try Self.firstResult(Self.makeSimulation(ann), fixture)
        #expect((bounded.decision, bounded.resourceResults[0].isWithinBoundary) == (.implicitDeny, false))
        #expect(
            try Self.firstResult(Self.makeSimulation(ann, boundaries: [Example.allowAll]), fixture).decision == .allowed
        )
        try fixture.iam.attachPolicy(try fixture.policy("no", Example.denyAll), to: .user("ann"))
        let denied = try Self.firstResult(Self.makeSimulation(ann), fixture)
        #expect(
            (denied.decision, denied.resourceResults[0].decidingStatements.map(\.policyName)) == (.explicitDeny, ["no"])
        )
    }

    @Test("conditions are evaluated against the supplied context") func conditions() throws {
        let document = Example.allowRead.replacing(
            #""Resource":"*""#, with: #""Resource":"*","Condition":{"StringEquals":{"aws:RequestTag/Team":"a"}}"#)
        var simulation = Self.makeSimulation(documents: [document])
        #expect(try Self.firstResult(simulation).resourceResults[0].missingKeys == ["aws:RequestTag/Team"])
        simulation.context["aws:requesttag/team"] = .text("b")
        let unmet = try Self.firstResult(simulation)
        #expect((unmet.decision, unmet.resourceResults[0].missingKeys) == (.implicitDeny, []))
        simulation.context["aws:requesttag/team"] = .text("a")
        let met = try Self.firstResult(simulation)
        #expect(
            (met.decision, met.resourceResults[0].decidingStatements.map(\.policyName)) == (
                .allowed, ["PolicyInputList.1"]
            ))
    }

    @Test("with several resources, the most restrictive decision wins") func severalResources() throws {
        let document = Example.allowRead.replacing(#""Resource":"*""#, with: #""Resource":"\#(Self.secret)""#)
        let simulation = Self.makeSimulation(
            documents: [document], actions: [Self.read, "sts:AssumeRole"], resources: [Self.secret, Self.secret + "x"])
        let results = try paginate(by: 1) { try Example.empty.simulate(simulation, $0) }.all
        #expect(results.map(\.action) == simulation.actions)
        #expect(results[0].resourceResults.map(\.decision) == [.allowed, .implicitDeny])
        #expect(results.map(\.decision) == [.implicitDeny, .implicitDeny])
    }

    @Test func refusals() throws {
        let user = Example.arn("user/ann")
        for (simulation, failure) in [
            (
                Self.makeSimulation(documents: [Example.allowAll, "x"]),
                IdentityFailure.invalid("Policy input list item 2 has invalid content")
            ),
            (
                Self.makeSimulation(documents: [Example.allowAll], resources: ["x"]),
                .invalid("ResourceNames are not in a valid ARN format: x.")
            ),
            (Self.makeSimulation("ann"), .invalid("Invalid ARN provided in the request: ann")),
            (Self.makeSimulation("*"), .invalid("Invalid Entity Arn: * does not clearly define entity type and name.")),
            (Self.makeSimulation(user), .noSuch("Unable to retrieve specified IAM entity.")),
        ] { #expect(throws: failure) { try Example.empty.simulate(simulation, .whole) } }
        var simulation = Self.makeSimulation(documents: [Example.allowAll])
        simulation.resourcePolicy = "x"
        #expect(throws: IdentityFailure.invalid("Invalid Resource Policy.")) {
            try Example.empty.simulate(simulation, .whole)
        }
        let wide = Self.makeSimulation(
            documents: [Example.allowAll], actions: Array(repeating: Self.read, count: 1_000),
            resources: Array(repeating: Self.secret, count: 1_000))
        let short = try Example.empty.simulate(wide, PageRequest(count: 1_000))
        #expect((2..<20).contains(short.elements.count) && short.nextMarker != nil)
        #expect(try Example.empty.simulate(wide, PageRequest(count: 2)).elements.count == 2)
    }
}
