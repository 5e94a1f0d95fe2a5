internal import API
internal import Identities
internal import Policies

// Tag operations (iam-api.md section 9), shared by all taggable entities.

/// A tag in a request.
struct IAMTagInput: InputStructure {
    let tag: IAMTag

    init(reading members: inout Members) {
        tag = IAMTag(
            key: members.required("Key", IAMShapes.tagKey), value: members.required("Value", IAMShapes.tagValue))
    }
}

extension IAMMembers {
    /// Reads the optional tags of a create request.
    mutating func tags() -> [IAMTag] { (optional("Tags", IAMShapes.tags) ?? []).map(\.tag) }
}

/// TagUser, TagRole, TagPolicy, TagInstanceProfile, TagOpenIDConnectProvider.
enum TagEntity<Target: TaggableTarget>: IAMChange {
    static var name: String { "Tag\(Target.entityType)" }

    struct Request: TargetedRequest, TaggedRequest {
        let name: String
        let tags: [IAMTag]

        init(reading members: inout IAMMembers) {
            tags = members.required("Tags", IAMShapes.tags).map(\.tag)
            name = members.required(Target.memberName, Target.shape)
        }
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> NoResult
    {
        try iam.tag(Target.taggableResource(request.name), request.tags)
        return NoResult()
    }
}

/// UntagUser, UntagRole, UntagPolicy, UntagInstanceProfile, UntagOpenIDConnectProvider.
enum UntagEntity<Target: TaggableTarget>: IAMChange {
    static var name: String { "Untag\(Target.entityType)" }

    struct Request: TargetedRequest {
        let name: String
        let keys: [String]

        init(reading members: inout IAMMembers) {
            keys = members.required("TagKeys", IAMShapes.tagKeys)
            name = members.required(Target.memberName, Target.shape)
        }

        func condition(_ key: ConditionKey) -> ContextValue? { key == .known(.tagKeys) ? .texts(keys) : nil }
    }

    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> NoResult
    {
        try iam.untag(Target.taggableResource(request.name), request.keys)
        return NoResult()
    }
}

/// ListUserTags, ListRoleTags, ListPolicyTags, ListInstanceProfileTags, ListOpenIDConnectProviderTags.
enum ListTags<Target: TaggableTarget>: IAMRead {
    static var name: String { "List\(Target.entityType)Tags" }

    static func answer(_ request: TargetPageRequest<Target>, from iam: AccountIdentities, _ call: Call)
        throws(IdentityFailure) -> PageOutput<IAMTag>
    {
        PageOutput("Tags", try iam.tags(of: Target.taggableResource(request.name), try request.page.pageRequest())) {
            $1.tag($0)
        }
    }
}
