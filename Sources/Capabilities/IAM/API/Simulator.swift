internal import API
internal import Identities
internal import Policies
internal import State

// What would policies say? (iam-api.md 6.5)

/// SimulatePrincipalPolicy: about a user, a group or a role.
enum SimulatePrincipalPolicy: IAMOperation {
    static let cost = CostClass.query

    typealias Input = IAMInput<Request>
    typealias Output = WrittenXML

    static let name = "SimulatePrincipalPolicy"
    static let isReadOnly = true

    struct Request: IAMRequest {
        let principal: String
        let simulation: SimulationMembers

        init(reading members: inout IAMMembers) {
            principal = members.required("PolicySourceArn", IAMText(1...2048))
            simulation = SimulationMembers(reading: &members, principal: principal)
        }
    }

    static func subject(of request: Request, _ call: Call) -> Resource {
        // Of what is no ARN the answer says so.
        let arn = ResourceName(arn: request.principal) == nil ? "*" : request.principal
        return .identity(arn: arn, shown: arn)
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<WrittenXML> { try input.request.simulation.answer(call) }
}

/// SimulateCustomPolicy: about documents, whoever has them.
enum SimulateCustomPolicy: IAMOperation {
    static let cost = CostClass.query

    typealias Input = IAMInput<Request>
    typealias Output = WrittenXML

    static let name = "SimulateCustomPolicy"
    static let isReadOnly = true

    struct Request: IAMRequest {
        let simulation: SimulationMembers

        init(reading members: inout IAMMembers) { simulation = SimulationMembers(reading: &members, principal: nil) }
    }

    static func subject(of request: Request, _ call: Call) -> Resource { .wholeAccount }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<WrittenXML> { try input.request.simulation.answer(call) }
}

/// What both have.
struct SimulationMembers: Sendable {
    private let question: Simulation
    private let context: [ContextEntry]
    private let page: PageMembers

    /// - Parameter principal: Nil if the question is about documents, of which there must be some then.
    init(reading members: inout IAMMembers, principal: String?) {
        let documents = QueryList(StringListShape(element: IAMText(1...131_072)))
        var question = Simulation()
        question.principal = principal
        question.documents = principal == nil ? members.required("PolicyInputList", documents) : members.optional("PolicyInputList", documents) ?? []
        question.boundaries = members.optional("PermissionsBoundaryPolicyInputList", documents) ?? []
        question.actions = members.required("ActionNames", QueryList(StringListShape(element: IAMText(3...128))))
        question.resources = members.optional("ResourceArns", QueryList(StringListShape(element: IAMText(1...2048)))) ?? []
        question.resourcePolicy = members.optional("ResourcePolicy", IAMText(1...131_072))
        question.resourceOwner = members.optional("ResourceOwner", IAMText(1...2048))
        question.caller = members.optional("CallerArn", IAMText(1...2048))
        context = members.optional("ContextEntries", QueryList(StructureListShape(ContextEntry.self, count: 0...QueryForm.parametersMax))) ?? []
        self.question = question
        page = PageMembers(reading: &members)
    }

    /// Compiles the documents, decides and writes the answer off the event loop.
    func answer(_ call: Call) throws(APIError) -> Reply<WrittenXML> {
        try call.identities { $0 }.flatMap { [now = call.now] iam throws(APIError) in
            try call.offload {
                do throws(IdentityFailure) { return WrittenXML(try results(from: iam, at: now)) } catch {
                    throw APIError(.identity(error.code), error.message)
                }
            }
        }
    }

    private func results(from iam: AccountIdentities, at now: Timestamp) throws(IdentityFailure) -> PageOutput<SimulationResult> {
        var question = question
        for entry in context { question.context[entry.key.lowercased()] = entry.value }
        for key in ["aws:currenttime", "aws:epochtime"] where question.context[key] == nil {
            question.context[key] = .time(millisecondsSince1970: now.millisecondsSince1970)
        }
        return PageOutput("EvaluationResults", try iam.simulate(question, try page.request())) { $1.simulationResult($0) }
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
        let results = result.onResources
        element("EvalActionName", result.action)
        // The name of one resource says what the others are not.
        element("EvalResourceName", results.count == 1 ? results[0].resource : "*")
        element("EvalDecision", result.decision.rawValue)
        details(results)
        guard results.contains(where: { $0.resource != "*" }) else { return }
        decisionDetails(results.compactMap(\.sides))
        list("ResourceSpecificResults", results) { result, xml in
            xml.element("EvalResourceName", result.resource)
            xml.element("EvalResourceDecision", result.decision.rawValue)
            xml.details([result])
            if let sides = result.sides { xml.decisionDetails([sides]) }
        }
    }

    /// Empty within one account.
    private mutating func decisionDetails(_ sides: [SimulationResult.Sides]) {
        element("EvalDecisionDetails") { xml in
            guard !sides.isEmpty else { return }
            for (kind, decisions) in [("IAM Policy", sides.map(\.identity)), ("Resource Policy", sides.map(\.resource))] {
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

    private mutating func details(_ results: [SimulationResult.OnResource]) {
        var seen: Set<SimulationResult.Statement> = []
        list("MatchedStatements", results.flatMap(\.statements).filter { seen.insert($0).inserted }) { statement, xml in
            xml.element("SourcePolicyId", statement.policy)
            xml.element("SourcePolicyType", statement.policy == "ResourcePolicy" ? "Resource Policy" : "IAM Policy")
            guard let range = statement.range else { return }
            xml.position("StartPosition", range.start)
            xml.position("EndPosition", range.end)
        }
        list("MissingContextValues", Set(results.flatMap(\.missingKeys)).sorted())
        let answers = results.compactMap(\.isWithinBoundary)
        guard !answers.isEmpty else { return }
        element("PermissionsBoundaryDecisionDetail") { $0.element("AllowedByPermissionsBoundary", answers.allSatisfy { $0 }) }
    }
}
