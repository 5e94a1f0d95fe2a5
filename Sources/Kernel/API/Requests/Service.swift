internal import HTTPServer
internal import JSON

/// One of AWS's services that this port speaks for.
///
/// A capability lists its services. Several capabilities may each bring operations under one name and format. To add an operation, write a type
/// that conforms to ``Operation`` and name it in its service's list.
package struct Service: Sendable {
    /// How the calls of a service that change the state are let in.
    package enum Writes: Sendable {
        /// Each waits for the read barrier, and is decided behind it, unless it is an ``Operation/isOneProposal``.
        case behindBarrier
        /// The same, but a write of the root does not wait: it names the account as this node knows it, and `apply` refuses it if that is old.
        case optimistic
        /// Behind the barrier, and one at a time for each account, because each gives the account a new revision: see ``ChangeQueue``.
        case inTurn
    }

    /// In the scope of signatures, and before the colon in the actions of policies: `secretsmanager`.
    package let name: String
    let format: WireFormat
    package let operations: [any Operation.Type]
    let writes: Writes
    let recorded: RecordedParameters
    /// Members that are read into memory which is wiped, wherever they stand.
    let secretMembers: [String]
    /// The components that its operations use, of any capability. A node that lacks one does not start.
    let components: [any Component.Type]
    /// What some SDKs send in place of the format's prefix.
    let otherTargetPrefix: String?
    /// Whether validation errors quote a long value whole: see ``Problems/wholeCharactersMax``.
    let quotesWholeValues: Bool

    package init(
        name: String, format: WireFormat, operations: [any Operation.Type], writes: Writes, recorded: RecordedParameters, secretMembers: [String],
        components: [any Component.Type], otherTargetPrefix: String? = nil, quotesWholeValues: Bool = false
    ) {
        (self.name, self.format, self.operations, self.writes) = (name, format, operations, writes)
        (self.recorded, self.secretMembers, self.components) = (recorded, secretMembers, components)
        (self.otherTargetPrefix, self.quotesWholeValues) = (otherTargetPrefix, quotesWholeValues)
    }
}

/// How a service reads what it is asked, and writes what it answers.
package enum WireFormat: Sendable {
    /// AWS JSON 1.1: `X-Amz-Target` names the operation, behind a prefix.
    case json(targetPrefix: String)
    /// AWS Query: a form names `Action` and `Version`; the answer is XML of a namespace.
    case query(version: String, namespace: String)
    /// REST JSON: see ``RESTOperation``.
    case rest

    package var contentType: String {
        switch self {
        case .json: HTTPResponse.awsJSON
        case .query: "text/xml"
        case .rest: "application/json"
        }
    }

    /// - Throws: SerializationException for what is not of this format. It does not quote what stood there, which may be a secret.
    func read(_ body: RawSpan, secretMembers: [String]) throws(APIError) -> JSONValue {
        switch self {
        case .json, .rest:
            do throws(JSONError) {
                return try JSONReader.read(body, secretMembers: secretMembers)
            } catch {
                throw APIError(.serialization, JSONLimits().sentence(for: error))
            }
        case .query:
            guard let members = QueryForm.members(of: body) else {
                throw APIError(.serialization, "The request has more than \(QueryForm.parametersMax) parameters.")
            }
            return members
        }
    }
}
