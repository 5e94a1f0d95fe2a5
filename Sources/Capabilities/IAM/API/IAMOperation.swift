internal import API
internal import Access
internal import Crypto
internal import Identities
internal import Policies
internal import State

/// An operation of IAM.
protocol IAMOperation: Operation where Input == IAMInput<Request> {
    /// The operation's parsed parameters.
    associatedtype Request: IAMRequest
    associatedtype Output

    /// Returns the resource that the call targets.
    static func targetResource(of request: Request, _ call: Call) -> Resource
}

extension IAMOperation {
    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        guard !call.principal.isBarredFromIAM else { throw .barredFromIAM }
        if let refusal = input.validationMessage { throw APIError(.validation, refusal) }
        return targetResource(of: input.request, call)
    }

    static func condition(_ key: ConditionKey, of input: IAMInput<Request>) -> ContextValue? {
        input.request.condition(key)
    }

    static func additionalPermissions(_ input: IAMInput<Request>, _ call: Call) -> [RequiredPermission] {
        input.request.additionalPermissions(call)
    }
}

/// An IAM operation that only reads the account.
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

/// An IAM operation that changes the account, and returns no credential.
protocol IAMChange: IAMOperation {
    associatedtype Input = IAMInput<Request>
    associatedtype Request
    associatedtype Output

    /// Whether the operation reads data of other accounts. If so, it first waits until the node has their latest
    /// changes too.
    static var readsOtherAccounts: Bool { get }

    /// Applies the change. It is called again if the account was changed concurrently.
    static func apply(_ request: Request, to iam: inout AccountIdentities, _ call: Call) throws(IdentityFailure)
        -> Output
}

extension IAMChange {
    static var cost: CostClass { .light }
    static var answersEarly: Bool { true }
    static var readsOtherAccounts: Bool { false }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        try (readsOtherAccounts ? call.upToDateIdentities() : .now(call.services.identities)).flatMap {
            _ throws(APIError) in
            try call.changeIdentities { iam throws(IdentityFailure) in try apply(input.request, to: &iam, call) }
        }
    }
}

extension Resource {
    /// `*`, for calls that concern the whole account. Unlike ``any``, it is named in error messages and audit records.
    static let wholeAccount = Resource.identity(arn: "*", displayName: "*")
}

extension Call {
    func newID(_ prefix: UniqueID.Prefix) -> String {
        UniqueID.make(prefix, random: SecureRandom.bytes(UniqueID.randomByteCount))
    }

    /// - Parameter name: The resource part of the ARN, with type and path: `callingUser/team/ann`.
    func iamARN(_ name: String) -> String { "arn:\(services.scope.partition):iam::\(account):\(name)" }

    /// Returns an IAM resource in the caller's account.
    ///
    /// - Parameter type: The resource type as in ARNs, such as `callingUser`.
    /// - Parameter displayName: The name to use in error messages; nil for the ARN.
    func resource(_ type: String, _ name: String, path: String = "/", displayName: String? = nil) -> Resource {
        let arn = iamARN("\(type)\(path)\(name)")
        return .identity(arn: arn, displayName: displayName ?? arn)
    }

    /// Returns the resource for listing all entities of a type, which policies can restrict by path.
    func listResource(_ type: String, path: String?) -> Resource {
        let arn = iamARN("\(type)\(path ?? "/")")
        return .identity(arn: arn, displayName: arn)
    }

    // MARK: The target user, which defaults to the caller (iam-api.md 5.1)

    func targetUser(_ name: String?) throws(IdentityFailure) -> UserReference {
        if let name { return .name(name) }
        guard let id = principal.callingUser?.id else {
            throw IdentityFailure(.validationError, "Must specify userName when calling with non-User credentials")
        }
        return .id(id)
    }

    func userResource(_ name: String?) -> Resource {
        if let name { return UserTarget.resource(name, self) }
        return .identity(arn: principal.arn, displayName: "user \(principal.callingUser?.name ?? "")")
    }
}

extension Principal {
    /// The calling IAM user, including one that calls through its own session; nil for other callers.
    fileprivate var callingUser: User? {
        switch kind {
        case .root, .anonymous: return nil
        case .user(let user): return user
        case .session(let session):
            guard case .user(let user) = session.source else { return nil }
            return user
        }
    }
}
