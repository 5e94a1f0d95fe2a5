package import AuditRecords
package import JSON
package import NIOCore
package import Policies

/// One operation of a service, described once: name, input, what it touches, rules and output. To add one, write a type that conforms and
/// name it in its ``Service``.
///
/// It must say what it touches and what it costs. The defaults are those of a signed write that the ``Authorizer`` decides and that
/// always gets its record.
package protocol Operation: SendableMetatype {
    associatedtype Input: InputStructure
    associatedtype Output: Sendable

    /// As requests name it.
    static var name: String { get }

    /// As policies name it, behind the service.
    static var action: String { get }

    /// What the call does something to: ``Resource/any`` if that is nothing in particular.
    ///
    /// - Throws: The error for an id that is not well-formed.
    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource

    /// What policies may ask about the input: a condition key that only this operation has (iam.md section 7), or a tag of the request. Nil for
    /// what the caller left out.
    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue?

    /// What the caller must be allowed besides, by what the input asks for.
    static func alsoNeeds(_ input: Input, _ call: Call) -> [Right]

    /// Carries the operation out, for a caller who may. The input keeps every constraint of its shapes; the operation checks the rules that the
    /// model does not carry, in the order of behaviour section 4: token, existence, state, meaning.
    ///
    /// Runs on the event loop of `call` and must not block.
    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output>

    /// The answer's bytes, in the format of the service.
    static func encode(_ output: Output, _ call: Call) -> ByteBuffer

    /// Runs the operation and encodes its output. Only ``ReadOperation`` replaces the default.
    static func answer(_ input: Input, _ call: Call) throws(APIError) -> Reply<ByteBuffer>

    /// Whether the operation itself decides who may call it: a role says whom it lets in, and some calls need no permission.
    static var decidesItself: Bool { get }

    /// Whether nobody signs a request for it, because the input itself proves who asks. The operation must decide itself.
    static var isUnsigned: Bool { get }

    /// Whether the operation changes nothing, so that its callers may ask for a ``StaleRead``.
    static var isReadOnly: Bool { get }

    /// Whether it succeeds only by the outcome of one proposal, and has changed nothing when it is refused. Then `apply` checks the ``Permit`` of
    /// each success, so the call needs no read barrier: see ``Claim/isOptimistic``.
    static var isOneProposal: Bool { get }

    /// Whether a GET with everything in its query may ask for it, so that the signed URL can be handed on as a token.
    static var mayBePresigned: Bool { get }

    /// Whether its records are those of a read. By default the verb of its name tells, as in CloudTrail.
    static var isRecordedAsRead: Bool { get }

    /// Has the last word on the record of a call that has ended.
    static func finish(_ record: inout AuditFields)

    /// Whether a caller without any right could have got as much from this successful call. Such records count against ``RefusalShares``.
    static func needsNoRight(_ record: AuditFields) -> Bool

    /// Whether this answer says no more than that there is no work. Such a call is counted, but neither timed nor put on record.
    static func isEmptyPoll(_ answer: ByteBuffer) -> Bool

    /// Which queue of ``AdmissionControl`` its calls wait in, after the ``Authorizer`` has allowed them.
    static var cost: CostClass { get }
}

extension Operation {
    package static var action: String { name }
    package static var decidesItself: Bool { false }
    package static var isUnsigned: Bool { false }
    package static var isReadOnly: Bool { false }
    package static var isOneProposal: Bool { false }
    package static var mayBePresigned: Bool { false }
    package static var isRecordedAsRead: Bool {
        ["Get", "BatchGet", "Simulate", "List", "Describe", "Validate", "Lookup"].contains(where: name.hasPrefix)
    }
    package static func finish(_ record: inout AuditFields) {}
    package static func needsNoRight(_ record: AuditFields) -> Bool { false }
    package static func isEmptyPoll(_ answer: ByteBuffer) -> Bool { false }
    package static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? { nil }
    package static func alsoNeeds(_ input: Input, _ call: Call) -> [Right] { [] }

    package static func answer(_ input: Input, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        try run(input, call).map { output in encode(output, call) }
    }
}

/// A call whose input is read, ready for a decision about it.
struct PreparedCall: Sendable {
    let resource: Resource
    /// See ``Operation/condition(_:of:)``.
    let condition: @Sendable (ConditionKey) -> ContextValue?
    /// See ``Operation/alsoNeeds(_:_:)``.
    let alsoNeeds: [Right]
    /// Takes the call once its ``Call/resource`` is set and its caller may go on.
    let perform: @Sendable (Call) throws(APIError) -> Reply<ByteBuffer>
}

extension Operation {
    /// Reads the members of a request and checks them against their shapes.
    static func prepare(_ body: JSONValue, _ call: Call) throws(APIError) -> PreparedCall {
        var members = Members(body)
        if call.endpoint.service.quotesWholeValues { members.adopt(Problems(quotesWholeValues: true)) }
        if call.state.audit != nil { members.keepTaken() }
        let input = Input(reading: &members)
        if let error = members.problems.error { throw error }
        let resource = try resource(of: input, call)
        call.state.audit?.add { call.services.recordedParameters.add(members.taken ?? [], to: &$0) }
        return PreparedCall(resource: resource, condition: { condition($0, of: input) }, alsoNeeds: alsoNeeds(input, call)) {
            call throws(APIError) in
            guard call.needsTurn else { return try answer(input, call) }
            return try call.inTurn { () throws(APIError) in try answer(input, call) }
        }
    }
}

// MARK: Output

/// What an operation of a service that speaks JSON answers.
package protocol OutputStructure: Sendable {
    /// Writes the members that have a value. Absent members are left out, never `null` (behaviour 1.2).
    func write(to json: inout JSONWriter)
    /// About how long the JSON is, in bytes: saves growing the buffer.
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

/// The answer of an operation that has no output shape in its model.
package struct NoOutput: OutputStructure {
    package init() {}

    package func write(to json: inout JSONWriter) {}
}

extension Operation where Output: OutputStructure {
    package static func encode(_ output: Output, _ call: Call) -> ByteBuffer { output.encoded }
}
