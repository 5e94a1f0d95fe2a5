internal import API
internal import Access
internal import AccessGrants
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
    /// The part of the service `conclave` that applies the grants of a file. It reaches only the caller's account.
    static let apply = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."),
        operations: [PlanAccessGrants.self, ApplyAccessGrant.self], writeMode: .serialized,
        answersWritesEarly: true,
        recordedParameters: RecordedParameters(""),
        secretMembers: [], requiredComponents: []
    ).servingFailover()
}

/// Answers a ``GrantQuery``. It shows what ListAccessGrants shows, and needs the same permission.
enum PlanAccessGrants: Operation {
    static let name = "PlanAccessGrants"
    static let action = "ListAccessGrants"
    static let cost = CostClass.query
    static let isReadOnly = true
    static let isAuditedAsRead = true

    struct Input: InputStructure, Encodable {
        /// A ``GrantQuery`` as JSON text. A large file has more values than a request may have on an event loop.
        let query: String

        init(_ query: GrantQuery) { self.query = String(decoding: JSONText.bytes(query), as: UTF8.self) }

        init(reading members: inout Members) { query = members.required("query", StringShape(1...1 << 20)) }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<[UInt8]> {
        try call.readOffloaded { _ -> [UInt8]? in
            guard let query = StrictJSON.decode(GrantQuery.self, from: input.query), ManagedBy.isValid([query.name]),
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

    /// The members of a ``Change`` or a ``RevocationChange``.
    struct Input: InputStructure {
        let json: String

        init(reading members: inout Members) {
            json = JSONWriter.text { json in
                for member in members.all {
                    json.name(member.name)
                    member.value.write(to: &json)
                }
            }
        }
    }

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
        return try call.read { try $0.signIn.settings() }.flatMap { signIn throws(APIError) in
            try call.changeIdentities(isByHand: false) { identities -> Result<NoOutput, APIError> in
                var editor = GrantEditor(identities: identities, signIn: signIn, now: call.epochSeconds)
                do {
                    try change.apply(to: &editor)
                    try call.authorize(editor, since: identities)
                } catch {
                    return .failure(GrantEditor.apiError(for: error))
                }
                identities = editor.identities
                return .success(NoOutput())
            }.map { result throws(APIError) in try result.get() }
        }
    }

    private static func change(in input: Input) throws(APIError) -> any GrantWrite {
        guard input.json.utf8.count <= inputByteCountMax else { throw .malformedApplyInput }
        if let change = StrictJSON.decode(Change<DeclaredGrant>.self, from: input.json) { return change }
        if let change = StrictJSON.decode(RevocationChange.self, from: input.json) { return change }
        throw .malformedApplyInput
    }
}

/// One write of a ``GrantPlan``.
protocol GrantWrite: Encodable, Sendable {
    var summary: ChangeSummary { get }

    func apply(to editor: inout GrantEditor) throws
}

extension GrantWrite {
    var auditFields: AuditFields {
        var fields = AuditFields()
        fields.add(.detail, "\(summary.action.rawValue)=\(summary.item)")
        fields.add(.parameters, String(decoding: JSONText.bytes(self), as: UTF8.self))
        return fields
    }
}

extension Change: GrantWrite where Item == DeclaredGrant {
    func apply(to editor: inout GrantEditor) throws { try editor.apply(self) }
}

extension RevocationChange: GrantWrite {
    func apply(to editor: inout GrantEditor) throws { try editor.apply(self) }
}

/// Decodes the inputs in snake case that the admin socket takes too.
private enum StrictJSON {
    /// Returns nil also for an unknown member, which might be a later release's restriction of a grant.
    static func decode<Value: Codable>(_ type: Value.Type, from text: String) -> Value? {
        guard let count = valueCount(ofText: Array(text.utf8)),
            let value = try? JSONText.value(type, from: SecretBytes(utf8: text))
        else { return nil }
        return valueCount(ofText: JSONText.bytes(value)) == count ? value : nil
    }

    private static func valueCount(ofText text: [UInt8]) -> Int? {
        var limits = JSONLimits()
        limits.values = text.count
        return (try? JSONReader.read(text.span.bytes, limits: limits)).map(valueCount(in:))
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
