import Policies

/// Measures the cost of authorizing GetSecretValue, by the number of policies that the caller has.
struct PolicyDecisions {
    struct Outcome {
        var decisions = 0
        var nanoseconds: UInt64 = 0
        /// Nil if allocations were not counted.
        var allocations: UInt64?
    }

    /// Which policies apply in addition to the user's own.
    enum ExtraPolicies: String, CaseIterable {
        case nothing = "alone"
        /// A permissions boundary, a resource policy, and a condition that the user's and the secret's tags match.
        case all = "with boundary, secret's policy and tags"
    }

    private static let account = "123456789012"
    private static let statementsPerPolicy = 10

    private let policies: CallerPolicies
    private let resourcePolicy: Policy?
    private let request: AccessRequest

    /// - Parameter count: The number of user policies. Each statement allows GetSecretValue on some secrets; only the
    ///   last one matches the requested secret.
    init(policies count: Int, extras: ExtraPolicies) throws {
        let condition =
            extras == .nothing
            ? "" : #","Condition":{"StringEquals":{"aws:ResourceTag/team":"${aws:PrincipalTag/team}"}}"#
        let identity = try (0..<count).map { policy in
            let statements = (0..<Self.statementsPerPolicy).map { statement in
                #"{"Effect":"Allow","Action":["secretsmanager:GetSecretValue","secretsmanager:DescribeSecret"],"#
                    + #""Resource":"arn:aws:secretsmanager:*:\#(Self.account):secret:prod/service-\#(policy)/\#(statement)/*"\#(condition)}"#
            }
            return try Policy(
                #"{"Version":"2012-10-17","Statement":[\#(statements.joined(separator: ","))]}"#, for: .identity)
        }
        let boundary =
            #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"secretsmanager:*","Resource":"*"}}"#
        let denial =
            #"{"Statement":{"Effect":"Deny","Principal":"*","Action":"*","Resource":"*","Condition":{"Bool":{"aws:SecureTransport":"false"}}}}"#
        policies = CallerPolicies(
            identity: PolicySet(identity),
            permissionsBoundary: extras == .nothing ? nil : PolicySet([try Policy(boundary, for: .identity)]))
        resourcePolicy = extras == .nothing ? nil : try Policy(denial, for: .resource)

        let name = "prod/service-\(count - 1)/\(Self.statementsPerPolicy - 1)/database-AbC123"
        guard let secret = ResourceName(arn: "arn:aws:secretsmanager:eu-north-1:\(Self.account):secret:\(name)") else {
            preconditionFailure("six fields are an ARN")
        }
        request = AccessRequest(
            caller: .identity(arn: "arn:aws:iam::\(Self.account):user/services/reader", id: "AIDAEXAMPLEEXAMPLE234"),
            action: Action("secretsmanager:GetSecretValue"), resource: secret)
    }

    /// Runs for at least `nanoseconds`.
    func run(nanoseconds: UInt64) -> Outcome {
        var outcome = Outcome()
        let allocationsBefore = MallocCounter.current
        let clock = ContinuousClock()
        let start = clock.now
        repeat {
            // Reading the clock costs as much as a decision, so decisions are timed in batches.
            for _ in 0..<1_000 {
                let decision = policies.decide(request, resourcePolicy: resourcePolicy, context: Self.value)
                guard decision.isAllowed else { preconditionFailure("the last statement allows it") }
            }
            outcome.decisions += 1_000
            outcome.nanoseconds = (clock.now - start).nanoseconds
        } while outcome.nanoseconds < nanoseconds
        if let allocationsBefore, let now = MallocCounter.current { outcome.allocations = now - allocationsBefore }
        return outcome
    }

    private static func value(of key: ConditionKey) -> ContextValue? {
        switch key {
        case .known(.secureTransport): .text("true")
        case .principalTag("team"), .resourceTag("team"): .text("payments-and-invoices")
        default: nil
        }
    }
}

extension PolicyDecisions.Outcome {
    func cells(policies: Int, extras: PolicyDecisions.ExtraPolicies) -> [String] {
        let perDecision = allocations.map { Report.hundredths(Double($0) / Double(decisions)) }
        return [
            "decisions by \(policies) policies, \(extras.rawValue)", "", "",
            Report.whole(Double(decisions) / Double(nanoseconds) * 1e9), "", "",
            "",
            "", "", perDecision ?? "",
        ]
    }
}
