internal import API
internal import Access
internal import AuditRecords
internal import CommandLine
internal import Crypto
internal import IAM
internal import Identities
internal import JSON
internal import NIOCore
internal import Providers
internal import SignIn
internal import State

extension Service {
    /// The part of the service `conclave` behind `conclave apply`. It reaches only the grants of the caller's account.
    static let apply = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."),
        operations: [PlanAccessGrants.self, ApplyAccessGrant.self], writeMode: .serialized,
        recordedParameters: RecordedParameters(""), secretMembers: [], requiredComponents: [])
}

/// Answers a ``GrantQuery``. It shows what ListAccessGrants shows, and needs the same permission.
enum PlanAccessGrants: Operation {
    static let name = "PlanAccessGrants"
    static let action = "ListAccessGrants"
    static let cost = CostClass.query
    static let isReadOnly = true
    static let isAuditedAsRead = true

    typealias Input = CodableInput<GrantQuery>

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<[UInt8]> {
        try call.readOffloaded { _ -> [UInt8]? in
            guard let query = input.decode(), ManagedBy.isValid([query.name]),
                query.grants?.count ?? 0 <= Quota.grants.max
            else { return nil }
            return JSONText.bytes(try query.answer(in: call.account, call.services, after: .init(), call: call))
        }.map { answer throws(APIError) in
            guard let answer else { throw .malformedApplyInput }
            return answer
        }
    }

    static func encode(_ output: [UInt8], _ call: Call) -> ByteBuffer { ByteBuffer(bytes: output) }
}

/// Makes one change of a plan. The caller also needs the permissions of the equivalent single calls.
enum ApplyAccessGrant: Operation {
    static let name = "ApplyAccessGrant"
    static let cost = CostClass.light
    private static let inputByteCountMax = 32 << 10

    typealias Input = CodableInput<Change<DeclaredGrant>>

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        guard !call.principal.isBarredFromIAM else { throw .barredFromIAM }
        let change = try change(in: input)
        call.state.audit?.add { $0.add(change.auditFields) }
        return .any
    }

    /// A refused change reveals which grants exist.
    static func additionalPermissions(_ input: Input, _ call: Call) -> [RequiredPermission] {
        [RequiredPermission("conclave:\(PlanAccessGrants.action)")]
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<NoOutput> {
        let change = try change(in: input)
        return try call.read { (try $0.applyBlocker(), try $0.signInSettings()) }.flatMap { state throws(APIError) in
            let (blocker, signIn) = state
            if let blocker { throw APIError(.invalidRequest, blocker) }
            return try call.changeIdentities { identities -> Result<NoOutput, APIError> in
                var editor = GrantEditor(identities: identities, signIn: signIn, now: call.epochSeconds)
                do {
                    try editor.apply(change)
                    try call.authorize(editor, since: identities)
                } catch {
                    return .failure(error as? APIError ?? APIError(.invalidRequest, GrantEditor.message(of: error)))
                }
                identities = editor.identities
                return .success(NoOutput())
            }.map { result throws(APIError) in try result.get() }
        }
    }

    private static func change(in input: Input) throws(APIError) -> Change<DeclaredGrant> {
        guard let change = input.decode(byteCountMax: inputByteCountMax) else { throw .malformedApplyInput }
        return change
    }
}

extension Change<DeclaredGrant> {
    var auditFields: AuditFields {
        var fields = AuditFields()
        fields.add(.detail, "\(summary.action.rawValue)=\(summary.item)")
        fields.add(.parameters, String(decoding: JSONText.bytes(self), as: UTF8.self))
        return fields
    }
}

/// An input in snake case that the admin socket takes too.
struct CodableInput<Value: Codable & SendableMetatype>: InputStructure {
    private let members: [JSONMember]

    init(reading reader: inout Members) { members = reader.all }

    /// Returns nil also for an unknown member, which might be a later release's restriction of a grant.
    func decode(byteCountMax: Int = .max) -> Value? {
        let text = JSONWriter.text { json in
            for member in members {
                json.name(member.name)
                member.value.write(to: &json)
            }
        }
        guard text.utf8.count <= byteCountMax,
            let value = try? JSONText.value(Value.self, from: SecretBytes(utf8: text))
        else { return nil }
        let known = JSONText.bytes(value)
        let knownCount = (try? JSONReader.read(known.span.bytes)).map(Self.valueCount)
        return knownCount == Self.valueCount(in: .object(members)) ? value : nil
    }

    private static func valueCount(in json: JSONValue) -> Int {
        switch json {
        case .null: 0
        case .array(let values): values.reduce(1) { $0 + valueCount(in: $1) }
        case .object(let members): members.reduce(1) { $0 + valueCount(in: $1.value) }
        default: 1
        }
    }
}

extension APIError {
    fileprivate static let malformedApplyInput = APIError(
        .validation, "A member is missing, unknown or invalid. Run the same release of conclave as the cluster.")
}
