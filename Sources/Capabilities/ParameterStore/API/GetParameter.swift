internal import API
internal import AuditRecords
internal import Encodings
internal import JSON
internal import LMDB
internal import NIOCore
internal import Policies
internal import Secrets
internal import State

/// A name passed to GetParameter or GetParameters: a parameter or a reference to a secret.
private enum GetParameterTarget: Sendable {
    case parameter(RequestedParameter)
    case secret(SecretParameter)

    enum TargetOutput {
        case parameter(ParameterOutput)
        case secret(SecretParameterOutput)

        var capacityHint: Int {
            switch self {
            case .parameter(let parameter): parameter.capacityHint
            case .secret(let secret): secret.capacityHint
            }
        }

        func write(to json: inout JSONWriter) {
            switch self {
            case .parameter(let parameter): parameter.write(to: &json)
            case .secret(let secret): secret.write(to: &json)
            }
        }
    }

    init(_ text: String) throws(APIError) {
        if let secret = SecretParameter(text) {
            self = .secret(secret)
        } else {
            self = .parameter(try RequestedParameter(text, .withSelector))
        }
    }

    func key(_ call: Call) -> ResourceKey? {
        switch self {
        case .parameter(let requested): ResourceKey(account: call.account, name: requested.name.path)
        case .secret(let secret): secret.key(call)
        }
    }

    func resource(_ call: Call) throws(APIError) -> Resource {
        switch self {
        case .parameter(let requested): .parameter(try requested.id(call))
        case .secret(let secret): .identity(arn: secret.arn(call), displayName: secret.arn(call))
        }
    }

    /// Whether GetParameters may return this target in place of GetParameter, as far as its own action decides.
    /// References to secrets are always read singly.
    func canBatch(by reader: ParameterReader) -> Bool {
        guard case .parameter(let requested) = self, let id = try? requested.id(reader.call) else { return false }
        let arn = id.arn(in: reader.call.services.scope)
        return (try? reader.query { try reader.authorizedRecord(id, arn, for: .getParameters, in: $0) }) != nil
    }

    /// - Parameter text: The name as it was sent. If it is a plain name, the response echoes it with its surrounding
    ///   spaces.
    func read(for action: Action, decrypts: Bool, by reader: ParameterReader, sentAs text: String? = nil)
        throws(APIError) -> TargetOutput
    {
        switch self {
        case .secret(let secret): return .secret(try secret.read(for: action, decrypts: decrypts, by: reader))
        case .parameter(let requested):
            let id = try requested.id(reader.call)
            let arn = id.arn(in: reader.call.services.scope)
            let (record, version, primaryRegion) = try reader.query(id, arn, for: action) { record, txn in
                guard let record,
                    let version = try reader.call.store.parameters.version(
                        try requested.version(in: record), of: record, in: txn)
                else { throw APIError.parameterNotFound }
                return (record, version, try reader.primaryRegion(of: record, decrypts: decrypts, in: txn))
            }
            let value = try reader.readValue(
                version, of: record, arn: arn, primaryRegion: primaryRegion, decrypts: decrypts)
            let name =
                text.flatMap { $0.trimmingSpaces == requested.requestedName ? $0 : nil } ?? requested.requestedName
            return .parameter(
                ParameterOutput(name: name, arn: arn, selector: requested.selector, version: version, value: value))
        }
    }
}

enum GetParameter: ReadOperation {
    static let name = "GetParameter"

    struct Input: InputStructure {
        fileprivate let target: Result<GetParameterTarget, APIError>
        let name: String
        let decrypts: Bool
        /// Conclave's own member, which asks for `CanBatch` in the response.
        let checksBatch: Bool

        init(reading members: inout Members) {
            let name = members.required("Name", ParameterShapes.name)
            self.name = name
            target = Result { () throws(APIError) in try GetParameterTarget(name) }
            checksBatch = members.flag("CheckBatch")
            decrypts = members.flag("WithDecryption")
        }
    }

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        let target = try input.target.get()
        guard case .parameter(let requested) = target, requested.name.begins(with: "aws"), requested.name.levelCount > 1
        else { return try target.resource(call) }
        guard requested.name.path.hasPrefix("/aws/service/") else { throw .reservedName(requested.name) }
        throw APIError(.parameterNotFound, "Conclave has none of AWS's public parameters. Ask AWS for them.")
    }

    static func itemID(of input: Input) -> String? { input.name.trimmingSpaces }
    static func resourceKey(of input: Input, _ call: Call) -> ResourceKey? { try? input.target.get().key(call) }

    static func read(_ input: Input, _ call: Call, _ permissions: CallerPermissions) throws(APIError) -> ByteBuffer {
        let target = try input.target.get()
        let reader = ParameterReader(call, permissions)
        let result = try target.read(for: .getParameter, decrypts: input.decrypts, by: reader)
        var json = JSONWriter(capacity: result.capacityHint)
        json.beginObject()
        json.name("Parameter")
        result.write(to: &json)
        if input.checksBatch, target.canBatch(by: reader) { json.member("CanBatch", true) }
        json.endObject()
        return json.finish()
    }
}

/// Reads several parameters. Malformed or missing names are listed separately, but one denied name fails the whole
/// call.
///
/// Conclave's clients send `OptionalNames` in place of `Names`. The response then has an entry for each name, in order,
/// which is null unless GetParameter would return the value too.
enum GetParameters: Operation {
    static let name = "GetParameters"
    static let cost = CostClass.light
    static let isReadOnly = true
    static let isSelfAuthorizing = true

    struct Input: InputStructure {
        fileprivate let names: [(text: String, wanted: GetParameterTarget?)]
        let areNamesOptional: Bool
        let decrypts: Bool

        init(reading members: inout Members) {
            areNamesOptional = members.isPresent("OptionalNames") && !members.isPresent("Names")
            let texts = members.required(areNamesOptional ? "OptionalNames" : "Names", ParameterShapes.names)
                .prefix(ParameterCommand.countMax)
            names = (areNamesOptional ? Array(texts) : Set(texts).sorted()).map { ($0, try? GetParameterTarget($0)) }
            decrypts = members.flag("WithDecryption")
        }
    }

    struct Output: OutputStructure {
        fileprivate var results: [GetParameterTarget.TargetOutput?] = []
        var invalidNames: [String] = []

        var capacityHint: Int { results.reduce(512) { $0 + ($1?.capacityHint ?? 0) } }

        func write(to json: inout JSONWriter) {
            json.list("InvalidParameters", invalidNames.map(\.redactingTokens))
            json.array("Parameters", results) { json, result in
                if let result { result.write(to: &json) } else { json.null() }
            }
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource {
        guard !input.areNamesOptional else { return .any }
        let resources = input.names.compactMap { try? $0.wanted?.resource(call.addressing($0.text.trimmingSpaces)) }
        let ids = resources.flatMap { $0.as(ParameterResource.self)?.ids ?? [] }
        return ids.isEmpty ? resources.first ?? .any : .capability(ParameterResource(ids))
    }

    /// A record has no resource if no name was well-formed, or no optional name was allowed.
    static func countsAgainstRefusalAuditQuota(_ record: AuditFields) -> Bool { !record.has(.resource) }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        let keys = input.names.compactMap { $0.wanted?.key(call) }
        return try call.whenVisible(keys).flatMap { call throws(APIError) in
            try call.services.authorizer.read(keys.first, call) { call, permissions throws(APIError) in
                let reader = ParameterReader(call, permissions)
                return input.areNamesOptional ? readOptional(input, by: reader) : try read(input, by: reader)
            }
        }
    }

    private static func readOptional(_ input: Input, by reader: ParameterReader) -> Output {
        let results = input.names.map { text, target -> GetParameterTarget.TargetOutput? in
            guard let target, let reader = try? reader.addressing(text), target.canBatch(by: reader) else { return nil }
            return try? target.read(for: .getParameter, decrypts: input.decrypts, by: reader)
        }
        let omittedCount = results.count { $0 == nil }
        if omittedCount > 0 { reader.call.state.audit?.add { $0.add(.detail, "omitted=\(omittedCount)") } }
        return Output(results: results)
    }

    private static func read(_ input: Input, by reader: ParameterReader) throws(APIError) -> Output {
        var output = Output()
        for (text, target) in input.names {
            do throws(APIError) {
                guard let target else { throw .parameterNotFound }
                output.results.append(
                    try target.read(
                        for: .getParameters, decrypts: input.decrypts, by: reader.addressing(text), sentAs: text))
            } catch {
                // For a parameter, a validation error at this point can only mean an ARN of another region. For a
                // secret reference it has other causes.
                let isForeignARN = if case .parameter? = target { error.code == .validation } else { false }
                guard error.code == .parameterNotFound || error.code == .versionNotFound || isForeignARN else {
                    throw error
                }
                output.invalidNames.append(text)
            }
        }
        return output
    }
}
