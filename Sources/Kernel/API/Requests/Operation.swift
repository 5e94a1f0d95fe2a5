package import AuditRecords
package import JSON
package import NIOCore
package import Policies

/// One operation of a service: its name, input, target resource, rules and output. To add an operation, write a
/// conforming type and list it in its ``Service``.
///
/// Every operation must declare its resource and its cost. The defaults describe a signed write that the ``Authorizer``
/// authorizes and that is always audited.
package protocol Operation: SendableMetatype {
    associatedtype Input: InputStructure
    associatedtype Output: Sendable

    /// The operation's name in requests.
    static var name: String { get }

    /// The action's name in policies, without the service prefix.
    static var action: String { get }

    /// Returns the call's target resource, or ``Resource/any`` if there is no specific one.
    ///
    /// - Throws: The API error for a malformed identifier.
    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource

    /// Returns the input's name or ARN of the one secret or parameter that the call is about. Without it, the operation
    /// accepts a failover region's ARN only in a call that is signed for that region.
    static func itemID(of input: Input) -> String?

    /// Returns a policy condition value from the input: an operation-specific key (iam.md section 7), or a request tag.
    /// Returns nil if the caller omitted it.
    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue?

    /// Returns the permissions that this input requires in addition to ``action``.
    static func additionalPermissions(_ input: Input, _ call: Call) -> [RequiredPermission]

    /// Returns the slow work that completes the input, or nil if it needs none. That work runs for an authorized caller
    /// before the call joins the ``ChangeQueue``, so that it delays no other change. The completed input must need no
    /// more, and is authorized again.
    static func preparation(of input: Input) -> Preparation<Input>?

    /// Runs the operation for an authorized caller. The input already satisfies its shapes' constraints. The operation
    /// checks the rules that the model does not express, in the order of `secretsmanager-behaviour.md` section 4:
    /// token, existence, state, semantics.
    ///
    /// Runs on the event loop of `call` and must not block.
    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output>

    /// Encodes the response body in the service's protocol.
    static func encode(_ output: Output, _ call: Call) -> ByteBuffer

    /// Runs the operation and encodes its output. Only ``ReadOperation`` replaces the default.
    static func runAndEncode(_ input: Input, _ call: Call) throws(APIError) -> Reply<ByteBuffer>

    /// Whether the operation does its own authorization, for example by a role's trust policy, or because it needs no
    /// permission.
    static var isSelfAuthorizing: Bool { get }

    /// Whether requests are unsigned, because the input itself proves the caller's identity. Requires
    /// ``isSelfAuthorizing``.
    static var isUnsigned: Bool { get }

    /// Whether the operation changes nothing.
    static var isReadOnly: Bool { get }

    /// Whether callers may ask for a ``StaleRead``. If not, they get a normal one. Requires ``isReadOnly``.
    static var allowsStaleRead: Bool { get }

    /// Whether the operation works in a superseded cluster, and on an item that a standby has taken over. Only for what
    /// reads no data, or what no other cluster can do in this one's place.
    static var worksOnOutdatedData: Bool { get }

    /// Whether the operation succeeds only through the outcome of a single proposal, and changes nothing when refused.
    /// `apply` then checks the ``Permit`` of every success, so the call needs no read barrier; see
    /// ``AccessRequirement/isOptimistic``.
    static var isOneProposal: Bool { get }

    /// Whether the operation accepts a GET with all input in the query string, so that the presigned URL can be passed
    /// on as a token.
    static var canBePresigned: Bool { get }

    /// Whether calls are audited as reads. By default this follows from the verb in the name, as in CloudTrail.
    static var isAuditedAsRead: Bool { get }

    /// Whether a call updates the last use of its access key or role, which writes to the log.
    static var updatesLastUse: Bool { get }

    /// Like ``Service/answersWritesEarly``, for one write of another service. Only for a write that never returns a value
    /// or a credential.
    static var answersEarly: Bool { get }

    /// Makes final adjustments to the audit record of a finished call.
    static func finalizeAuditRecord(_ record: inout AuditFields)

    /// Whether a caller without any permission could have got the same result from this successful call. Such records
    /// count against the ``RefusalAuditQuota``.
    static func countsAgainstRefusalAuditQuota(_ record: AuditFields) -> Bool

    /// Whether the response only says that there is no work. Such a call is counted, but neither timed nor audited.
    static func isEmptyPoll(_ answer: ByteBuffer) -> Bool

    /// Selects the ``AdmissionControl`` queue in which calls wait after the ``Authorizer`` has allowed them.
    static var cost: CostClass { get }
}

extension Operation {
    package static var action: String { name }
    package static var isSelfAuthorizing: Bool { false }
    package static var isUnsigned: Bool { false }
    package static var isReadOnly: Bool { false }
    package static var allowsStaleRead: Bool { isReadOnly }
    package static var worksOnOutdatedData: Bool { false }
    package static var isOneProposal: Bool { false }
    package static var canBePresigned: Bool { false }
    package static var isAuditedAsRead: Bool {
        ["Get", "BatchGet", "Simulate", "List", "Describe", "Validate", "Lookup"].contains(where: name.hasPrefix)
    }
    package static var updatesLastUse: Bool { true }
    package static var answersEarly: Bool { false }
    package static func finalizeAuditRecord(_ record: inout AuditFields) {}
    package static func countsAgainstRefusalAuditQuota(_ record: AuditFields) -> Bool { false }
    package static func isEmptyPoll(_ answer: ByteBuffer) -> Bool { false }
    package static func itemID(of input: Input) -> String? { nil }
    package static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? { nil }
    package static func additionalPermissions(_ input: Input, _ call: Call) -> [RequiredPermission] { [] }
    package static func preparation(of input: Input) -> Preparation<Input>? { nil }

    package static func runAndEncode(_ input: Input, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        try run(input, call).map { output in encode(output, call) }
    }
}

/// See ``Operation/preparation(of:)``.
package typealias Preparation<Value: Sendable> = @Sendable (Call) throws(APIError) -> Reply<Value>

/// A call whose input is parsed, and that is ready to be authorized.
struct PreparedCall: Sendable {
    let resource: Resource
    /// Returns the request's value for a policy condition key. See ``Operation/condition(_:of:)``.
    let condition: @Sendable (ConditionKey) -> ContextValue?
    /// The permissions required besides the operation's action. See ``Operation/additionalPermissions(_:_:)``.
    let additionalPermissions: [RequiredPermission]
    /// If set, its result runs in place of this call. See ``Operation/preparation(of:)``.
    var preparation: Preparation<PreparedCall>?
    /// Runs the operation. Receives the call once its ``Call/resource`` is set and its caller is authorized.
    let body: @Sendable (Call) throws(APIError) -> Reply<ByteBuffer>
}

extension Operation {
    /// Parses a request's members and validates them against their shapes.
    static func parseInput(_ body: JSONValue, _ call: inout Call) throws(APIError) -> PreparedCall {
        var members = Members(body)
        if call.endpoint.service.quotesWholeValues { members.adopt(Problems(quotesWholeValues: true)) }
        if call.state.audit != nil { members.keepTaken() }
        let input = Input(reading: &members)
        if let error = members.problems.error { throw error }
        if let id = itemID(of: input), id.mayBeARN(outside: call) { call = try call.addressing(id) }
        let resource = try resource(of: input, call)
        call.state.audit?.add { call.services.recordedParameters.add(members.taken ?? [], to: &$0) }
        // Unlike other resources, an identity is not added to the pending record by the command that changes it.
        if call.endpoint.answersEarly, case .identity(let arn, _) = resource { call.record(resource: arn) }
        var task = preparedCall(input, on: resource, call)
        if let prepare = preparation(of: input) {
            task.preparation = { call throws(APIError) in
                try prepare(call).map { preparedCall($0, on: resource, call) }
            }
        }
        return task
    }

    private static func preparedCall(_ input: Input, on resource: Resource, _ call: Call) -> PreparedCall {
        PreparedCall(
            resource: resource, condition: { condition($0, of: input) },
            additionalPermissions: additionalPermissions(input, call), preparation: nil
        ) {
            call throws(APIError) in
            guard call.needsSlot else { return try runAndEncode(input, call) }
            return try call.runInSlot { () throws(APIError) in try runAndEncode(input, call) }
        }
    }
}

// MARK: Output

/// The output of an operation that responds in JSON.
package protocol OutputStructure: Sendable {
    /// Writes the members that have a value. Absent members are left out, never `null` (behaviour 1.2).
    func write(to json: inout JSONWriter)
    /// The estimated size of the JSON in bytes, used to avoid growing the buffer.
    var capacityHint: Int { get }
}

extension OutputStructure {
    package var capacityHint: Int { 512 }

    /// The JSON object.
    package var encoded: ByteBuffer {
        var json = JSONWriter(capacity: capacityHint)
        json.beginObject()
        write(to: &json)
        json.endObject()
        return json.finish()
    }
}

/// The output of an operation that has no output shape in its model.
package struct NoOutput: OutputStructure {
    package init() {}

    package func write(to json: inout JSONWriter) {}
}

extension Operation where Output: OutputStructure {
    package static func encode(_ output: Output, _ call: Call) -> ByteBuffer { output.encoded }
}
