internal import API
internal import Access
internal import AuditRecords
internal import IAM
internal import JSON
internal import KMS
internal import NIOCore
internal import Policies
internal import Secrets
internal import State

extension Service {
    static let conclaveOwnRights = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."), operations: [ListMissingRights.self], writes: .behindBarrier,
        recorded: RecordedParameters(""), secretMembers: [], components: [])
}

/// Tells a caller which of some calls would surely be refused, so that the console can disable their buttons.
///
/// It needs no right, since it tells only what trying would tell. Nothing relies on its answer: each real call is decided by itself.
enum ListMissingRights: Operation {
    static let name = "ListMissingRights"
    static let cost = CostClass.query
    static let isReadOnly = true
    static let decidesItself = true

    struct Question: InputStructure {
        let action: String
        /// Nil for anything, such as a secret whose name is not chosen yet.
        let resource: String?

        init(reading members: inout Members) {
            action = members.required("Action", StringShape(3...128))
            resource = members.optional("Resource", StringShape(1...2_048))
        }
    }

    struct Input: InputStructure {
        let questions: [Question]

        init(reading members: inout Members) { questions = members.required("Questions", StructureListShape(Question.self, count: 1...100)) }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        try call.upToDateDirectory().flatMap { _ throws(APIError) in
            let (check, itself) = (try call.services.authorizer.check(.any, call), Action("conclave:\(name)"))
            if try check.isDenied(itself) { try check.require(itself) }
            return try call.offload {
                let answers = try call.services.authorizer.withStableRights(of: call) { rights throws(APIError) in
                    let caller = try OwnRights(of: call, rights)
                    do { return try input.questions.map { try answer($0, caller) } } catch { throw APIError(error) }
                }
                return PlainOutput { $0.member("Answers", objects: answers) }.encoded
            }
        }
    }

    static func needsNoRight(_ record: AuditFields) -> Bool { true }

    static func encode(_ output: ByteBuffer, _ call: Call) -> ByteBuffer { output }

    private static func answer(_ question: Question, _ caller: OwnRights) throws -> PlainOutput {
        let action: AskedAction
        do throws(OperatorError) {
            action = try AskedAction(question.action, on: question.resource ?? "*", among: caller.call.services.offered)
        } catch {
            return PlainOutput { $0.member("Problem", "\(error)") }
        }
        let missing = try caller.missingRight(for: action, on: question.resource)
        return PlainOutput { $0.member("Missing", ifAny: missing) }
    }
}

/// The rights of a real caller, with its session's policies, its tags and its address.
private struct OwnRights: Sendable {
    private static let describe = Action("secretsmanager:DescribeSecret")

    let call: Call
    private let rights: CallerRights
    private let asked: AskedCaller

    init(of call: Call, _ rights: CallerRights) throws(APIError) {
        guard let account = try call.services.identities.current(call.account) else { throw .unrecognizedClient }
        (self.call, self.rights, asked) = (call, rights, AskedCaller(of: call, in: account))
    }

    /// - Returns: Nil if the call may be allowed.
    func missingRight(for action: AskedAction, on text: String?) throws -> String? {
        guard let text = action.isGeneral ? "*" : text else { return isAllowedSomewhere(action) ? nil : action.action.name }
        let resource: AskedResource
        do { resource = try AskedResource(text, for: action, by: asked, call.services) } catch is OperatorError { return nil }
        // What another account has decided is not for this caller to survey.
        guard resource.name.account == call.principal.account else { return nil }
        guard let absent = resource.asIfAbsent(in: call.services.scope) else { return try firstMissing(for: action, on: resource) }
        // A secret has no say in a call that is not done to a secret.
        guard action.needsSecret || action.isAboutSecrets else { return try firstMissing(for: action, on: absent) }
        guard let missing = try firstMissing(for: action, on: resource) else { return nil }
        // As in the real call, whoever would be refused without the secret hears the words for that.
        return try firstMissing(for: action, on: absent) ?? missing
    }

    private func firstMissing(for action: AskedAction, on resource: AskedResource) throws -> String? {
        let needed = [action.action] + (action.companion.map { [Action($0)] } ?? [])
        return try needed.first { try !mayBeAllowed($0, as: action, on: resource) }?.name
    }

    private func isAllowedSomewhere(_ action: AskedAction) -> Bool {
        if action.needsNoAllow || action.needsNoPermission { return true }
        let policies = rights.policies
        let limits = [policies.permissionsBoundary, policies.session].compactMap { $0 }
        return (call.principal.isRoot ? limits : limits + [policies.identity]).allSatisfy {
            !CallerPolicies(identity: $0).reach(of: action.action).isEmpty
        }
    }

    private func mayBeAllowed(_ right: Action, as action: AskedAction, on resource: AskedResource) throws -> Bool {
        let (decision, dependsOnRequest) = decide(right, as: action, on: resource)
        if decision.isAllowed || action.needsNoAllow && !decision.isForbidden { return true }
        if let absent = resource.asIfAbsent(in: call.services.scope), !decide(Self.describe, as: action, on: resource).decision.isAllowed {
            // A condition that the secret's policy or tags bring into play must not show that the secret exists, unless trying would.
            let unseen = decide(right, as: action, on: absent)
            if unseen.decision.isAllowed ? dependsOnRequest : unseen.dependsOnRequest { return true }
        } else if dependsOnRequest {
            guard let policy = resource.policy, policy.hasDeny else { return true }
            // The condition of a Deny must not show a caller whom nothing allows that the resource exists.
            let best = decide(right, as: action, on: resource, by: policy.withoutDenies)
            if best.decision.isAllowed || best.dependsOnRequest { return true }
        }
        guard let key = resource.key else { return Authorizer.isLockoutExemption(right, of: call.principal, resource.name) }
        // A grant may allow it.
        return try Authorizer.isLockoutExemption(right, of: call.principal, to: key)
            || KeyCheck(asked, rights, key, KeyUse(context: nil)).decide(right).isAllowed
    }

    /// - Parameter policy: In place of the resource's own.
    private func decide(
        _ right: Action, as action: AskedAction, on resource: AskedResource, by policy: Policy? = nil
    ) -> (decision: Decision, dependsOnRequest: Bool) {
        let facts = RequestFacts(call: call, rights: rights, resource: resource.secretFacts) { _ in nil }
        var dependsOnRequest = false
        let request = AccessRequest(caller: rights.caller, action: right, resource: resource.name)
        let decision = rights.policies.decide(request, resourcePolicy: policy ?? resource.policy) { key in
            let value = resource.value(key) ?? facts.value(key)
            if value == nil, key.mayComeWithRequest(isOfNewOrKey: action.makesSomething || resource.key != nil) { dependsOnRequest = true }
            // PutParameter makes or overwrites: the tags of a parameter that is there must not show that it is.
            if action.makesSomething, resource.guided != nil, case .resourceTag = key { dependsOnRequest = true }
            return value
        }
        return (decision, dependsOnRequest)
    }
}

extension AskedAction {
    fileprivate var makesSomething: Bool { action.name.contains(":Create") || action.name == "ssm:PutParameter" }
}

extension ConditionKey {
    /// Whether a real request may have a value for it that the question lacks.
    ///
    /// - Parameter isOfNewOrKey: Whether the resource's tags are unknown here: it is not made yet, or it is a KMS key.
    fileprivate func mayComeWithRequest(isOfNewOrKey: Bool) -> Bool {
        switch self {
        case .known(.tagKeys), .requestTag, .other, .permissionsBoundary: true
        case .known(let key): !key.rawValue.hasPrefix("aws:")
        case .resourceTag: isOfNewOrKey
        case .principalTag: false
        }
    }
}
