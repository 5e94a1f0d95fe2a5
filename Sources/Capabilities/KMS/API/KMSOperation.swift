internal import API
internal import Access
internal import AuditRecords
internal import Policies
internal import State

/// A KMS operation. It names its subject, and runs only after the ``Authorizer`` has authorized the caller for that
/// subject.
protocol KMSOperation: Operation where Output == PlainOutput {
    associatedtype Subject: KMSSubject

    /// Returns what the call acts on. Called after the read barrier, because resolving an alias or a ciphertext to a
    /// key needs the state.
    ///
    /// - Throws: The errors that AWS reports before it checks the caller's permissions.
    static func subject(of input: Input, _ call: Call) throws(APIError) -> Subject

    /// Runs the operation. Called again if an account that the call depends on changes before the call's own change is
    /// applied.
    static func perform(_ input: Input, on found: Subject.Found, _ call: Call) throws(APIError) -> Reply<PlainOutput>
}

extension KMSOperation {
    static var cost: CostClass { .light }
    static var name: String { "\(Self.self)" }

    static func resource(of input: Input, _ call: Call) -> Resource {
        .other(SubjectResource<Subject> { call throws(APIError) in try subject(of: input, call) })
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<PlainOutput> {
        guard let found = call.resource.as(SubjectResource<Subject>.self)?.found else { throw .internalFailure }
        return try perform(input, on: found, call)
    }
}

/// A read-only KMS operation.
protocol KMSQuery: KMSOperation {
    associatedtype Subject

    static func subject(of input: Input, _ call: Call) throws(APIError) -> Subject
    static func answer(_ input: Input, on found: Subject.Found, _ call: Call) throws(APIError) -> PlainOutput
}

extension KMSQuery {
    static var isReadOnly: Bool { true }
    static var isRecordedAsRead: Bool { true }

    static func perform(_ input: Input, on found: Subject.Found, _ call: Call) throws(APIError) -> Reply<PlainOutput> {
        .now(try answer(input, on: found, call))
    }
}

/// The target of a KMS call: a key, an alias, a grant, or `*`. The implementations are in `Access/KMSSubjects.swift`.
protocol KMSSubject {
    /// The result of the lookup, which is passed to the operation.
    associatedtype Found: Sendable

    /// Looks up the subject and checks that the caller may perform `action` on it.
    func resolveAndAuthorize(_ action: Action, _ call: Call, _ rights: CallerRights) throws(APIError) -> Found
}

extension Call {
    /// Authorizes an additional resource that a KMS call touches, in the same way as the call's own subject.
    ///
    /// - Parameter action: Nil uses the call's own action.
    func authorize<Subject: KMSSubject>(_ action: Action? = nil, on subject: Subject) throws(APIError) -> Subject.Found
    {
        try subject.resolveAndAuthorize(
            action ?? Action(endpoint.action), self, try services.authorizer.rights(of: self))
    }
}

/// The subject of a call, as the ``Authorizer`` sees it.
private final class SubjectResource<Subject: KMSSubject>: CapabilityResource {
    private let subject: @Sendable (Call) throws(APIError) -> Subject
    /// Nil until the caller is authorized.
    let found: Subject.Found?

    init(found: Subject.Found? = nil, _ subject: @escaping @Sendable (Call) throws(APIError) -> Subject) {
        self.subject = subject
        self.found = found
    }

    /// An account root has only the permissions on a key that the key policy gives it.
    func canRestrictRoot(_ call: Call) -> Bool { true }

    func authorize(_ claim: AccessRequirement, _ rights: CallerRights, _ call: Call) throws(APIError) -> Reply<Call> {
        // KMS operations check additional permissions with ``Call/authorize(_:on:)``. Any listed in `alsoNeeds` would
        // go unchecked, so fail.
        guard claim.additionalPermissions.isEmpty else { throw .internalFailure }
        let found = try subject(call).resolveAndAuthorize(claim.action, call, rights)
        var call = call
        call.resource = .other(SubjectResource(found: found, subject))
        return .now(call)
    }

    /// Never called: policies are evaluated against what the subject resolves to, such as a ``KeyResource``, not
    /// against the subject itself.
    func describe(_ call: Call, _ rights: CallerRights, input: @escaping ConditionValues) throws(APIError)
        -> ResourceDescription
    {
        throw .internalFailure
    }

    func isLockoutExemption(_ action: Action, of principal: Principal, _ name: ResourceName) -> Bool { false }
    func isOutdated(by error: APIError) -> Bool { false }

    /// Records nothing: a subject adds its key to the audit record when it looks the key up.
    func record(in fields: inout AuditFields, scope: ARNScope, lookingInto store: StateStore?) {}
}
