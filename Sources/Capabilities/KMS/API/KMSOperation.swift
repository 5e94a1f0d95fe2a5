internal import API
internal import Access
internal import AuditRecords
internal import Policies
internal import State

/// An operation of KMS. It names its subject, and is performed only after the ``Authorizer`` has admitted the caller to that.
protocol KMSOperation: Operation where Output == PlainOutput {
    associatedtype Subject: KMSSubject

    /// What the call acts on. Called behind the read barrier, because aliases and ciphertexts lead to keys only by the state.
    ///
    /// - Throws: The errors that AWS reports before it looks at the caller's rights.
    static func subject(of input: Input, _ call: Call) throws(APIError) -> Subject

    /// Called again if an account that the call went by has changed before the call's own change is applied.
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

/// An operation of KMS that changes nothing.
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

/// Something that a call of KMS names: a key, an alias, a grant, or `*`. `Access/KMSSubjects.swift` has them.
protocol KMSSubject {
    /// What an operation gets to work with.
    associatedtype Found: Sendable

    /// Looks the subject up, for a caller who may do `action` to it.
    func admit(_ action: Action, _ call: Call, _ rights: CallerRights) throws(APIError) -> Found
}

extension Call {
    /// For a further thing that a call of KMS touches: it is decided as the call's own subject is.
    ///
    /// - Parameter action: Nil for that of the call.
    func authorize<Subject: KMSSubject>(_ action: Action? = nil, on subject: Subject) throws(APIError) -> Subject.Found {
        try subject.admit(action ?? Action(endpoint.action), self, try services.authorizer.rights(of: self))
    }
}

/// The subject of a call, as the ``Authorizer`` sees it.
private final class SubjectResource<Subject: KMSSubject>: CapabilityResource {
    private let subject: @Sendable (Call) throws(APIError) -> Subject
    /// Nil until the caller is admitted.
    let found: Subject.Found?

    init(found: Subject.Found? = nil, _ subject: @escaping @Sendable (Call) throws(APIError) -> Subject) {
        (self.subject, self.found) = (subject, found)
    }

    /// The root of an account has only those rights to a key that the key's policy gives it.
    func limitsRoot(_ call: Call) -> Bool { true }

    func authorize(_ claim: Claim, _ rights: CallerRights, _ call: Call) throws(APIError) -> Reply<Call> {
        // An operation of KMS asks for further rights with ``Call/authorize(_:on:)``; none may pass unchecked by `alsoNeeds`.
        guard claim.others.isEmpty else { throw .internalFailure }
        let found = try subject(call).admit(claim.action, call, rights)
        var call = call
        call.resource = .other(SubjectResource(found: found, subject))
        return .now(call)
    }

    /// Policies are asked about what the subject leads to, such as a ``KeyResource``, and never about the subject itself.
    func describe(_ call: Call, _ rights: CallerRights, input: @escaping ConditionValues) throws(APIError) -> ResourceDescription {
        throw .internalFailure
    }

    func isLockoutExemption(_ action: Action, of principal: Principal, _ name: ResourceName) -> Bool { false }
    func isOutdated(by error: APIError) -> Bool { false }

    /// A subject puts its key on record when it looks the key up.
    func record(in fields: inout AuditFields, scope: ARNScope, lookingInto store: StateStore?) {}
}
