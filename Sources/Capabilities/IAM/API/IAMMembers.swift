internal import API
internal import Identities
internal import Policies

/// The parsed parameters of an IAM operation.
protocol IAMRequest: Sendable {
    /// Reads every member once, with its shape.
    init(reading members: inout IAMMembers)

    /// Returns the request's value for a policy condition key, or nil. The operation's ``Operation/condition(_:of:)``
    /// forwards to it.
    func condition(_ key: ConditionKey) -> ContextValue?

    /// Returns the permissions required besides the operation's action. The operation's
    /// ``Operation/additionalPermissions(_:_:)`` forwards to it.
    func additionalPermissions(_ call: Call) -> [RequiredPermission]
}

/// Adapts an ``IAMRequest`` to `InputStructure`, and keeps the first of AWS's specific validation messages.
struct IAMInput<Request: IAMRequest>: InputStructure {
    let request: Request
    let validationMessage: String?

    init(reading members: inout Members) {
        var reader = IAMMembers(members)
        request = Request(reading: &reader)
        members = reader.members
        validationMessage = reader.validationMessage
    }
}

/// Reads the members of a request, and records validation errors in IAM's wording (iam-api.md 3.4).
struct IAMMembers {
    fileprivate private(set) var members: Members
    fileprivate private(set) var validationMessage: String?

    fileprivate init(_ members: Members) { self.members = members }

    mutating func optional<Kind: Shape>(_ name: String, _ shape: Kind) -> Kind.Value? { members.optional(name, shape) }

    mutating func optional(_ name: String, _ shape: IAMText) -> String? {
        let text = members.optional(name, shape)
        if validationMessage == nil {
            validationMessage = text.flatMap { shape.validationMessage(of: $0, at: MemberPath(prefix: "", name: name)) }
        }
        return text
    }

    mutating func required<Kind: Shape>(_ name: String, _ shape: Kind) -> Kind.Value {
        optional(name, shape) ?? reportMissing(name, shape)
    }

    mutating func required(_ name: String, _ shape: IAMText) -> String {
        optional(name, shape) ?? reportMissing(name, shape)
    }

    mutating func expectedPolicyHash() -> String? { optional(PolicyHash.memberName, PolicyHash.shape) }

    /// Reports a missing required member. As in all of IAM's validation errors, the message shows no value.
    private mutating func reportMissing<Kind: Shape>(_ name: String, _ shape: Kind) -> Kind.Value {
        var problems = members.problems
        problems.violation("Member must not be null", value: .hidden, at: MemberPath(prefix: "", name: name))
        members.adopt(problems)
        return shape.placeholder
    }
}
