internal import API
internal import Access
internal import AuditRecords
internal import Crypto
internal import LMDB
package import Policies
internal import State
internal import Synchronization

/// The parameters that a call names, whether or not they exist. This type authorizes writes; reads are authorized
/// against the rows that they return.
final class ParameterResource: CapabilityResource {
    let ids: [ParameterID]
    /// The tags of the first parameter, which is the one that ``describe(_:_:input:)`` describes.
    private let tags: [Tag]
    private let primaryRegion: String?
    /// The value of `conclave:RemovesProtection`. A call is first authorized with false, and again with true once the
    /// operation finds that it removes a protection.
    private let removesProtection: Bool
    let didPolicyReadTags = Atomic(false)

    init(_ ids: [ParameterID], tags: [Tag] = [], primaryRegion: String? = nil, removesProtection: Bool = false) {
        self.removesProtection = removesProtection
        self.primaryRegion = primaryRegion
        self.ids = ids
        self.tags = tags
    }

    func items(_ call: Call) -> [ItemSelector] { ids.map { ItemSelector(.parameter, $0.resource) } }

    /// A parameter has no resource policy, and ``RequestedParameter/id(_:)`` rejects parameters of other accounts.
    func canRestrictRoot(_ call: Call) -> Bool { false }
    func isLockoutExemption(_ action: Action, of principal: Principal, _ name: ResourceName) -> Bool { false }
    func isOutdated(by error: APIError) -> Bool { false }

    /// Authorizes as if the parameters did not exist. Only if a policy tests their tags does it read them and evaluate
    /// again.
    func authorize(_ requirement: AccessRequirement, _ permissions: CallerPermissions, _ call: Call) throws(APIError)
        -> Reply<Call>
    {
        @Sendable func refusal(of resource: ParameterResource) -> APIError? {
            do throws(APIError) { try requirement.require(of: permissions, on: .capability(resource), call) } catch {
                return error
            }
            return nil
        }
        let untaggedResources = ids.map { ParameterResource([$0]) }
        let untaggedRefusals = untaggedResources.map(refusal)
        guard untaggedResources.contains(where: { $0.didPolicyReadTags.load(ordering: .relaxed) }) else {
            for case let refusal? in untaggedRefusals { throw refusal }
            return .now(call)
        }
        let upToDateCall = requirement.isOptimistic ? .now(call) : try call.whenVisible(ids.map(\.resource))
        return try upToDateCall.map { [ids] _ throws(APIError) in
            let tagLists = try call.store.runQuery { store in
                try ids.map { try store.parameters.parameter($0)?.tags ?? [] }
            }
            for (index, id) in ids.enumerated() {
                // A caller that would also be denied for a missing parameter gets that error, so the message does not
                // reveal that the parameter exists.
                if let error = refusal(of: ParameterResource([id], tags: tagLists[index])) {
                    throw untaggedRefusals[index] ?? error
                }
            }
            var call = call
            call.state.permit?.resourceFingerprint = Digest(tagsOfParameters: tagLists)
            return call
        }
    }

    func describe(_ call: Call, _ permissions: CallerPermissions, inputConditions: @escaping ConditionValues)
        throws(APIError)
        -> ResourceDescription
    {
        guard let arn = ids.first?.arn(in: call.services.scope) else { throw .internalFailure }
        return ResourceDescription(name: ResourceName(arn: arn), displayName: arn, primaryRegion: primaryRegion) {
            [self] key in
            if case .known(.removesProtection) = key { return .flag(removesProtection) }
            guard key.parameterTag != nil else { return inputConditions(key) }
            didPolicyReadTags.store(true, ordering: .relaxed)
            return tags.condition(ofParameter: key)
        }
    }

    /// Adds the parameters to the audit record, unless the operation has already done so.
    func addToAuditRecord(in fields: inout AuditFields, scope: ARNScope, resolvingIn store: StateStore?) {
        guard !fields.has(.resource) else { return }
        for id in ids { fields.add(.resource, id.arn(in: scope)) }
    }
}

extension Resource {
    static func parameter(_ id: ParameterID) -> Resource { .capability(ParameterResource([id])) }
}

extension Action {
    static let describeParameters = Action("ssm:DescribeParameters")
    static let getParameter = Action("ssm:GetParameter")
    static let getParameters = Action("ssm:GetParameters")
    static let getParametersByPath = Action("ssm:GetParametersByPath")
    static let getParameterHistory = Action("ssm:GetParameterHistory")
    static let listTagsForResource = Action("ssm:ListTagsForResource")
    static let deletions = [Action("ssm:DeleteParameter"), Action("ssm:DeleteParameters")]
}

extension ConditionKey {
    static let overwrite = ConditionKey("ssm:Overwrite")
    static let policies = ConditionKey("ssm:Policies")
    static let recursive = ConditionKey("ssm:Recursive")

    /// The lower-case tag key in an `aws:ResourceTag/...` or `ssm:resourceTag/...` condition key.
    fileprivate var parameterTag: Substring? {
        switch self {
        case .resourceTag(let name): name[...]
        case .other(let name) where name.hasPrefix("ssm:resourcetag/"): name.dropFirst("ssm:resourcetag/".count)
        default: nil
        }
    }
}

extension [Tag] {
    package func condition(ofParameter key: ConditionKey) -> ContextValue? {
        key.parameterTag.flatMap { name in
            ContextValue(tagValues: filter { $0.key.rawValue.lowercased() == name }.map(\.value))
        }
    }
}
