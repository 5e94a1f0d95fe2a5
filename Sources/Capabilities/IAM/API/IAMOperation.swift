internal import API
internal import Access
internal import Crypto
internal import Identities
internal import Policies
internal import State

/// An operation of IAM.
protocol IAMOperation: Operation where Input == IAMInput<Request> {
    /// What the caller asks for.
    associatedtype Request: IAMRequest
    associatedtype Output

    /// What the call does something to.
    static func subject(of request: Request, _ call: Call) -> Resource
}

extension IAMOperation {
    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        guard !call.principal.isShutOutOfIAM else { throw .shutOutOfIAM }
        if let refusal = input.refusal { throw APIError(.validation, refusal) }
        return subject(of: input.request, call)
    }

    static func condition(_ key: ConditionKey, of input: IAMInput<Request>) -> ContextValue? { input.request.condition(key) }

    static func alsoNeeds(_ input: IAMInput<Request>, _ call: Call) -> [Right] { input.request.furtherRights(call) }
}

/// One that reads the account.
protocol IAMRead: IAMOperation {
    associatedtype Input = IAMInput<Request>
    associatedtype Request
    associatedtype Output

    static func answer(_ request: Request, from iam: AccountIdentities, _ call: Call) throws(IdentityFailure) -> Output
}

extension IAMRead {
    static var cost: CostClass { .light }
    static var isReadOnly: Bool { true }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        try call.identities { iam throws(IdentityFailure) in try answer(input.request, from: iam, call) }
    }
}

/// One that changes the account.
protocol IAMChange: IAMOperation {
    associatedtype Input = IAMInput<Request>
    associatedtype Request
    associatedtype Output

    /// Whether it asks for things of other accounts. Then it waits until the node shows what those have changed, too.
    static var looksAtOthers: Bool { get }

    /// Called again if somebody else changed the account meanwhile.
    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure) -> Output
}

extension IAMChange {
    static var cost: CostClass { .light }
    static var looksAtOthers: Bool { false }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        try (looksAtOthers ? call.upToDateDirectory() : .now(call.services.identities)).flatMap { _ throws(APIError) in
            try call.changeIdentities { iam throws(IdentityFailure) in try apply(input.request, to: &iam, call) }
        }
    }
}

extension Resource {
    /// `*`, for calls that concern the account as a whole. Unlike ``any`` it is named in refusals and records.
    static let wholeAccount = Resource.identity(arn: "*", shown: "*")
}

extension Call {
    func newID(_ prefix: UniqueID.Prefix) -> String { UniqueID.make(prefix, random: SecureRandom.bytes(UniqueID.randomByteCount)) }

    /// - Parameter name: With type and path, as ARNs have them: `user/team/ann`.
    func arn(_ name: String) -> String { "arn:\(services.scope.partition):iam::\(account):\(name)" }

    /// Something of the caller's account.
    ///
    /// - Parameters:
    ///   - type: As ARNs have it: `user`.
    ///   - shown: As refusals name it; nil for the ARN.
    func resource(_ type: String, _ name: String, path: String = "/", shown: String? = nil) -> Resource {
        let arn = arn("\(type)\(path)\(name)")
        return .identity(arn: arn, shown: shown ?? arn)
    }

    /// All of a kind: for lists, which can be allowed by path.
    func resources(_ type: String, path: String?) -> Resource {
        let arn = arn("\(type)\(path ?? "/")")
        return .identity(arn: arn, shown: arn)
    }

    // MARK: The user that a call is about. Who names none means itself (iam-api.md 5.1).

    func user(_ name: String?) throws(IdentityFailure) -> UserReference {
        if let name { return .name(name) }
        guard let id = principal.user?.id else {
            throw IdentityFailure(.validationError, "Must specify userName when calling with non-User credentials")
        }
        return .id(id)
    }

    func userResource(_ name: String?) -> Resource {
        if let name { return UserSubject.resource(name, self) }
        return .identity(arn: principal.arn, shown: "user \(principal.user?.name ?? "")")
    }
}

extension Principal {
    /// The user who calls, also with a session of its own; nil for other callers.
    fileprivate var user: User? {
        switch kind {
        case .root, .anonymous: return nil
        case .user(let user): return user
        case .session(let session):
            guard case .user(let user) = session.source else { return nil }
            return user
        }
    }
}
