package import Policies

/// A request to IAM's policy simulator (iam-api.md 6.5).
package struct Simulation: Sendable {
    /// The ARN of a user, group or role; nil to simulate only `extraPolicies`.
    package var principalARN: String?
    /// Extra policy documents, evaluated as if they were the principal's own.
    package var extraPolicies: [String] = []
    /// Documents that replace the principal's permissions boundary.
    package var boundaryPolicies: [String] = []
    package var actions: [String] = []
    /// Resource ARNs; empty means `*`.
    package var resources: [String] = []
    /// The resource-based policy.
    package var resourcePolicy: String?
    /// An ARN in the account that owns the resources; nil means this account.
    package var resourceOwner: String?
    /// The caller that the resource policy sees, if different from `principalARN`.
    package var callerARN: String?
    /// The simulated request's context, by lower-case condition key.
    package var context: [String: ContextValue] = [:]

    package init() {}
}

/// The simulation result for one action.
package struct SimulationResult: Hashable, Sendable {
    package enum Decision: String, Sendable {
        // Ordered from least to most restrictive.
        case allowed
        case implicitDeny
        case explicitDeny

        package init(strictestOf decisions: [Decision]) {
            self =
                decisions.contains(.explicitDeny)
                ? .explicitDeny : decisions.contains(.implicitDeny) ? .implicitDeny : .allowed
        }
    }

    package struct Statement: Hashable, Sendable {
        /// The policy's name in the simulator's output.
        package let policyName: String
        package let range: StatementRange?
    }

    /// The result for one action on one resource.
    package struct ResourceResult: Hashable, Sendable {
        package let resource: String
        package let decision: Decision
        /// The statements that determined the decision.
        package let decidingStatements: [Statement]
        /// The separate decisions of the identity and resource policies; nil unless the resource belongs to another
        /// account.
        package let crossAccountDecisions: CrossAccountDecisions?
        /// Condition keys that a policy tested and the simulation did not supply.
        package let missingKeys: [String]
        /// Whether the permissions boundary allows the action; nil if there is no boundary.
        package let isWithinBoundary: Bool?
    }

    package struct CrossAccountDecisions: Hashable, Sendable {
        package let identity: Decision
        package let resource: Decision
    }

    package let action: String
    /// One result per simulated resource, in request order.
    package let resourceResults: [ResourceResult]

    /// The strictest decision across all resources.
    package var decision: Decision { Decision(strictestOf: resourceResults.map(\.decision)) }
}

extension AccountIdentities {
    /// Runs the simulation, ending the page early if its ``SimulationBudget`` runs out. Can take a second, so do not
    /// call it on an event loop.
    package func simulate(_ simulation: Simulation, _ request: PageRequest) throws(IdentityFailure) -> Page<
        SimulationResult
    > {
        let evaluator = try SimulationEvaluator(simulation, in: self)
        // Results follow the order of the actions, so use ascending fixed-width numbers as sort keys.
        let numberedActions = simulation.actions.indices.map {
            (number: String(1_000_000 + $0), action: simulation.actions[$0])
        }
        let actionPage = Page(request, of: numberedActions) { SortKey($0.number) }
        var budget = SimulationBudget()
        let page = actionPage.prefix { evaluator.result(of: $0.action, &budget) }
        guard page.elements.isEmpty, !actionPage.elements.isEmpty else { return page }
        throw IdentityFailure(.invalidInput, budget.exhaustionMessage)
    }
}

/// Limits the cost of one page of a simulation.
struct SimulationBudget {
    private static let stepsMax = 200 * StepBudget.decisionMax
    private static let byteCountMax = 4 << 20

    let stepBudget = StepBudget(stepsMax)
    private var byteCount = 0
    /// Whether a real request would be denied as too costly to evaluate. The simulator's API has no result for that.
    var isDecisionTooCostly = false

    var isExhausted: Bool { isDecisionTooCostly || stepBudget.isExhausted || byteCount > Self.byteCountMax }

    /// Adds the result's approximate size in the response.
    mutating func addSize(_ result: SimulationResult.ResourceResult) {
        byteCount += result.missingKeys.reduce(256 + result.resource.utf8.count) { $0 + 64 + $1.utf8.count }
        byteCount += result.decidingStatements.reduce(0) { $0 + 256 + $1.policyName.utf8.count }
    }

    /// The error message for when not even one action fits on a page.
    var exhaustionMessage: String {
        if isDecisionTooCostly { return "The request would be denied, because \(Decision.tooCostlyReason)" }
        let limit = stepBudget.isExhausted ? "\(Self.stepsMax) steps" : "\(Self.byteCountMax) bytes"
        return "The results for one action take more than \(limit). Ask about fewer resources or policies."
    }
}
