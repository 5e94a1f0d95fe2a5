internal import API
internal import Identities
package import Policies

// The condition keys of IAM requests: tags, and the managed policy that the caller wants to use. With these, a policy
// can for example allow creating users only with a certain permissions boundary.

extension IAMRequest {
    func condition(_ key: ConditionKey) -> ContextValue? { nil }
    func additionalPermissions(_ call: Call) -> [RequiredPermission] { [] }
}

/// A request that sets tags on a new or existing entity.
protocol TaggedRequest: IAMRequest {
    associatedtype Target: TaggableTarget
    var tags: [IAMTag] { get }
}

extension TaggedRequest {
    func condition(_ key: ConditionKey) -> ContextValue? { tagCondition(key) }

    /// Permission to create an entity does not include permission to tag it.
    func additionalPermissions(_ call: Call) -> [RequiredPermission] {
        tags.isEmpty ? [] : [RequiredPermission("iam:Tag\(Target.entityType)")]
    }

    fileprivate func tagCondition(_ key: ConditionKey) -> ContextValue? {
        switch key {
        case .known(.tagKeys): tags.isEmpty ? nil : .texts(tags.map(\.key))
        case .requestTag(let name): ContextValue(tagValues: tags.filter { $0.key.lowercased() == name }.map(\.value))
        default: nil
        }
    }
}

/// A request that creates a user or role, optionally with a permissions boundary.
protocol BoundaryRequest: TaggedRequest {
    /// The ARN of the managed policy to use as the permissions boundary.
    var boundaryARN: String? { get }
}

extension BoundaryRequest {
    func condition(_ key: ConditionKey) -> ContextValue? {
        key == .permissionsBoundary ? boundaryARN.map { .text($0) } : tagCondition(key)
    }
}

extension ConditionKey {
    static let policyARN = ConditionKey("iam:PolicyARN")
    package static let passedToService = ConditionKey("iam:PassedToService")
}
