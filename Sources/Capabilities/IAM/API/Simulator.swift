internal import API
internal import Identities
internal import Policies
internal import State

// The policy simulator (iam-api.md 6.5).

/// SimulatePrincipalPolicy: simulates the policies of a user, group or role.
enum SimulatePrincipalPolicy: IAMOperation {
    static let cost = CostClass.query

    typealias Input = IAMInput<Request>
    typealias Output = PrerenderedXML

    static let name = "SimulatePrincipalPolicy"
    static let isReadOnly = true

    struct Request: IAMRequest {
        let principalARN: String
        let simulation: SimulationMembers

        init(reading members: inout IAMMembers) {
            principalARN = members.required("PolicySourceArn", IAMText(1...2048))
            simulation = SimulationMembers(reading: &members, principal: principalARN)
            members.optional("PolicyExclusionList", UnsupportedShape("excluding policies from a simulation"))
        }
    }

    static func targetResource(of request: Request, _ call: Call) -> Resource {
        // Authorize an invalid ARN as `*`; the simulation then reports it as invalid.
        let arn = ResourceName(arn: request.principalARN) == nil ? "*" : request.principalARN
        return .identity(arn: arn, displayName: arn)
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<PrerenderedXML> {
        try input.request.simulation.answer(call)
    }
}

/// SimulateCustomPolicy: simulates the given policy documents, independently of any principal.
enum SimulateCustomPolicy: IAMOperation {
    static let cost = CostClass.query

    typealias Input = IAMInput<Request>
    typealias Output = PrerenderedXML

    static let name = "SimulateCustomPolicy"
    static let isReadOnly = true

    struct Request: IAMRequest {
        let simulation: SimulationMembers

        init(reading members: inout IAMMembers) {
            simulation = SimulationMembers(reading: &members, principal: nil)
            members.optional("OrderedOrganizationPolicyInputList", UnsupportedShape("service control policies"))
        }
    }

    static func targetResource(of request: Request, _ call: Call) -> Resource { .wholeAccount }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<PrerenderedXML> {
        try input.request.simulation.answer(call)
    }
}

/// The request members that both simulation operations share.
struct SimulationMembers: Sendable {
    private let simulation: Simulation
    private let context: [ContextEntry]
    private let page: PageMembers

    /// - Parameter principal: Nil to simulate only documents, in which case `PolicyInputList` is required.
    init(reading members: inout IAMMembers, principal: String?) {
        let documentsShape = QueryList(StringListShape(element: IAMText(1...131_072)))
        var parsed = Simulation()
        parsed.principalARN = principal
        parsed.extraPolicies =
            principal == nil
            ? members.required("PolicyInputList", documentsShape)
            : members.optional("PolicyInputList", documentsShape) ?? []
        parsed.boundaryPolicies = members.optional("PermissionsBoundaryPolicyInputList", documentsShape) ?? []
        parsed.actions = members.required("ActionNames", QueryList(StringListShape(element: IAMText(3...128))))
        parsed.resources =
            members.optional("ResourceArns", QueryList(StringListShape(element: IAMText(1...2048)))) ?? []
        parsed.resourcePolicy = members.optional("ResourcePolicy", IAMText(1...131_072))
        parsed.resourceOwner = members.optional("ResourceOwner", IAMText(1...2048))
        parsed.callerARN = members.optional("CallerArn", IAMText(1...2048))
        context =
            members.optional(
                "ContextEntries", QueryList(StructureListShape(ContextEntry.self, count: 0...QueryForm.parametersMax)))
            ?? []
        self.simulation = parsed
        page = PageMembers(reading: &members)
    }

    /// Compiles the documents, evaluates them and writes the response, all off the event loop.
    func answer(_ call: Call) throws(APIError) -> Reply<PrerenderedXML> {
        try call.identities { $0 }.flatMap { [now = call.now] iam throws(APIError) in
            try call.offload {
                do throws(IdentityFailure) { return PrerenderedXML(try results(from: iam, at: now)) } catch {
                    throw APIError(.identity(error.code), error.message)
                }
            }
        }
    }

    private func results(from iam: AccountIdentities, at now: Timestamp) throws(IdentityFailure) -> PageOutput<
        SimulationResult
    > {
        var resolved = simulation
        for entry in context { resolved.context[entry.key.lowercased()] = entry.value }
        for key in ["aws:currenttime", "aws:epochtime"] where resolved.context[key] == nil {
            resolved.context[key] = .time(millisecondsSince1970: now.millisecondsSince1970)
        }
        return PageOutput("EvaluationResults", try iam.simulate(resolved, try page.pageRequest())) {
            $1.simulationResult($0)
        }
    }
}

/// A condition key with its values.
private struct ContextEntry: InputStructure {
    let key: String
    let value: ContextValue

    init(reading members: inout Members) {
        key = members.required("ContextKeyName", IAMText(5...256))
        let values = members.optional("ContextKeyValues", QueryList(StringListShape(element: IAMText()))) ?? []
        let isList = members.optional("ContextKeyType", IAMText())?.hasSuffix("List") == true
        value = isList ? .texts(values) : .text(values.first ?? "")
    }
}

extension XMLWriter {
    fileprivate mutating func simulationResult(_ result: SimulationResult) {
        let results = result.resourceResults
        element("EvalActionName", result.action)
        // With several resources use `*`, since naming one would misrepresent the others.
        element("EvalResourceName", results.count == 1 ? results[0].resource : "*")
        element("EvalDecision", result.decision.rawValue)
        evaluationDetails(results)
        guard results.contains(where: { $0.resource != "*" }) else { return }
        decisionDetails(results.compactMap(\.crossAccountDecisions))
        list("ResourceSpecificResults", results) { result, xml in
            xml.element("EvalResourceName", result.resource)
            xml.element("EvalResourceDecision", result.decision.rawValue)
            xml.evaluationDetails([result])
            if let crossAccountDecisions = result.crossAccountDecisions { xml.decisionDetails([crossAccountDecisions]) }
        }
    }

    /// Writes the identity and resource policy decisions of a cross-account request. The element is empty within one
    /// account.
    private mutating func decisionDetails(_ crossAccountDecisions: [SimulationResult.CrossAccountDecisions]) {
        element("EvalDecisionDetails") { xml in
            guard !crossAccountDecisions.isEmpty else { return }
            for (kind, decisions) in [
                ("IAM Policy", crossAccountDecisions.map(\.identity)),
                ("Resource Policy", crossAccountDecisions.map(\.resource)),
            ] {
                xml.element("entry") {
                    $0.element("key", kind)
                    $0.element("value", SimulationResult.Decision(strictestOf: decisions).rawValue)
                }
            }
        }
    }

    private mutating func position(_ name: String, _ position: StatementRange.Position) {
        element(name) {
            $0.element("Line", String(position.line))
            $0.element("Column", String(position.column))
        }
    }

    private mutating func evaluationDetails(_ results: [SimulationResult.ResourceResult]) {
        var seenStatements: Set<SimulationResult.Statement> = []
        list("MatchedStatements", results.flatMap(\.decidingStatements).filter { seenStatements.insert($0).inserted }) {
            statement, xml in
            xml.element("SourcePolicyId", statement.policyName)
            xml.element("SourcePolicyType", statement.policyName == "ResourcePolicy" ? "Resource Policy" : "IAM Policy")
            guard let range = statement.range else { return }
            xml.position("StartPosition", range.start)
            xml.position("EndPosition", range.end)
        }
        list("MissingContextValues", Set(results.flatMap(\.missingKeys)).sorted())
        let boundaryResults = results.compactMap(\.isWithinBoundary)
        guard !boundaryResults.isEmpty else { return }
        element("PermissionsBoundaryDecisionDetail") {
            $0.element("AllowedByPermissionsBoundary", boundaryResults.allSatisfy { $0 })
        }
    }
}
