internal import HTTPServer
internal import JSON

/// An AWS service that Conclave implements on the API port.
///
/// Each capability lists its services. Several capabilities may contribute operations under the same name and format.
/// To add an operation, write a type that conforms to ``Operation`` and add it to its service's list.
package struct Service: Sendable {
    /// How a service's write calls are ordered and authorized.
    package enum WriteMode: Sendable {
        /// Each write waits for the read barrier and is authorized after it, unless the operation is
        /// ``Operation/isOneProposal``.
        case afterBarrier
        /// Like `afterBarrier`, but the root's writes do not wait. They carry the account revision that this node
        /// knows, and `apply` rejects them if it is stale.
        case optimistic
        /// Writes wait for the barrier, and run one at a time per account, because each one bumps the account's
        /// revision; see ``ChangeQueue``.
        case serialized
    }

    /// The name in a signature's credential scope, and the prefix of policy actions, such as `secretsmanager`.
    package let name: String
    let format: ServiceProtocol
    package let operations: [any Operation.Type]
    let writeMode: WriteMode
    /// Whether a write may be answered before the audit trail's sync; see ``EarlyAnswers``. Only for services whose
    /// writes never return a value or a credential.
    let answersWritesEarly: Bool
    let recordedParameters: RecordedParameters
    /// The members that are parsed into memory that gets wiped, at any nesting depth.
    let secretMembers: [String]
    /// The components that the operations use, from any capability. A node does not start if one is missing.
    let requiredComponents: [any Component.Type]
    /// An alternative `X-Amz-Target` prefix that some SDKs send.
    let alternateTargetPrefix: String?
    /// Whether validation errors quote long values in full; see ``Problems/wholeCharactersMax``.
    let quotesWholeValues: Bool
    /// The names of the operations that accept failover calls; see ``FailoverContext``. All others are regional.
    package private(set) var failoverOperations: Set<String> = []

    package init(
        name: String, format: ServiceProtocol, operations: [any Operation.Type], writeMode: WriteMode,
        answersWritesEarly: Bool = false, recordedParameters: RecordedParameters, secretMembers: [String],
        requiredComponents: [any Component.Type], alternateTargetPrefix: String? = nil, quotesWholeValues: Bool = false
    ) {
        self.name = name
        self.format = format
        self.operations = operations
        self.writeMode = writeMode
        self.answersWritesEarly = answersWritesEarly
        self.recordedParameters = recordedParameters
        self.secretMembers = secretMembers
        self.requiredComponents = requiredComponents
        self.alternateTargetPrefix = alternateTargetPrefix
        self.quotesWholeValues = quotesWholeValues
    }

    /// Returns the service with its operations open to failover calls. ``ItemGate`` limits what they reach.
    package func servingFailover(except regional: [any Operation.Type] = []) -> Service {
        var service = self
        service.failoverOperations = Set(operations.map { $0.name }).subtracting(regional.map { $0.name })
        return service
    }

    func answersEarly(_ operation: any Operation.Type) -> Bool {
        !operation.isReadOnly && (answersWritesEarly || operation.answersEarly)
    }
}

/// The protocol in which a service reads requests and writes responses.
package enum ServiceProtocol: Sendable {
    /// AWS JSON 1.1: `X-Amz-Target` holds the prefix followed by the operation's name.
    case json(targetPrefix: String)
    /// AWS Query: the request is a form with `Action` and `Version`, and the response is XML in the given namespace.
    case query(version: String, namespace: String)
    /// REST JSON: the HTTP method and path select a ``RESTOperation``.
    case rest

    package var contentType: String {
        switch self {
        case .json: HTTPResponse.awsJSON
        case .query: "text/xml"
        case .rest: "application/json"
        }
    }

    /// - Throws: SerializationException if the body is not in this format. The message never quotes the body, which may
    ///   contain a secret.
    func read(_ body: RawSpan, secretMembers: [String]) throws(APIError) -> JSONValue {
        switch self {
        case .json, .rest:
            do throws(JSONError) {
                return try JSONReader.read(body, secretMembers: secretMembers)
            } catch {
                throw APIError(.serialization, JSONLimits().sentence(for: error))
            }
        case .query:
            guard let members = QueryForm.parse(of: body) else {
                throw APIError(.serialization, "The request has more than \(QueryForm.parametersMax) parameters.")
            }
            return members
        }
    }
}
