internal import API
internal import AuditRecords
internal import JSON
internal import LMDB
internal import NIOCore
internal import Policies
internal import Secrets
internal import State

/// What GetParameter and GetParameters take as a name.
private enum Wanted: Sendable {
    case parameter(AskedParameter)
    case secret(SecretParameter)

    enum Found {
        case parameter(ShownParameter)
        case secret(ShownSecret)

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
        if let secret = SecretParameter(text) { self = .secret(secret) } else { self = .parameter(try AskedParameter(text, .withSelector)) }
    }

    func key(_ call: Call) -> ResourceKey? {
        switch self {
        case .parameter(let asked): ResourceKey(account: call.account, name: asked.name.path)
        case .secret(let secret): secret.key(call)
        }
    }

    func resource(_ call: Call) throws(APIError) -> Resource {
        switch self {
        case .parameter(let asked): .parameter(try asked.id(call))
        case .secret(let secret): .identity(arn: secret.arn(call), shown: secret.arn(call))
        }
    }

    /// - Parameter text: A plain name in it is answered with the blanks around it.
    func read(for action: Action, decrypts: Bool, by reader: ParameterReader, sentAs text: String? = nil) throws(APIError) -> Found {
        switch self {
        case .secret(let secret): return .secret(try secret.read(for: action, decrypts: decrypts, by: reader))
        case .parameter(let asked):
            let id = try asked.id(reader.call)
            let arn = id.arn(in: reader.call.services.scope)
            let version = try reader.query { txn in
                guard let record = try reader.find(id, arn, for: action, in: txn),
                    let version = try reader.call.store.version(try asked.version(in: record), of: record, in: txn)
                else { throw APIError.parameterNotFound }
                return version
            }
            let value = try reader.open(version, of: arn, decrypts: decrypts)
            let name = text.flatMap { $0.withoutOuterBlanks == asked.spelling ? $0 : nil } ?? asked.spelling
            return .parameter(ShownParameter(name: name, arn: arn, selector: asked.selector, version: version, value: value))
        }
    }
}

enum GetParameter: ReadOperation {
    static let name = "GetParameter"

    struct Input: InputStructure {
        fileprivate let wanted: Result<Wanted, APIError>
        let decrypts: Bool

        init(reading members: inout Members) {
            let name = members.required("Name", ParameterShapes.name)
            wanted = Result { () throws(APIError) in try Wanted(name) }
            decrypts = members.flag("WithDecryption")
        }
    }

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        let wanted = try input.wanted.get()
        guard case .parameter(let asked) = wanted, asked.name.begins(with: "aws"), asked.name.levelCount > 1 else { return try wanted.resource(call) }
        guard asked.name.path.hasPrefix("/aws/service/") else { throw .reservedName(asked.name) }
        throw APIError(.parameterNotFound, "Conclave has none of AWS's public parameters. Ask AWS for them.")
    }

    static func key(of input: Input, _ call: Call) -> ResourceKey? { try? input.wanted.get().key(call) }

    static func read(_ input: Input, _ call: Call, _ rights: CallerRights) throws(APIError) -> ByteBuffer {
        let found = try input.wanted.get().read(for: .getParameter, decrypts: input.decrypts, by: ParameterReader(call, rights))
        var json = JSONWriter(capacity: found.capacityHint)
        json.beginObject()
        json.name("Parameter")
        found.write(to: &json)
        json.endObject()
        return json.finish()
    }
}

/// Names that are malformed or lead to nothing are listed apart. One that is refused fails the whole call.
enum GetParameters: Operation {
    static let name = "GetParameters"
    static let cost = CostClass.light
    static let isReadOnly = true
    static let decidesItself = true

    struct Input: InputStructure {
        fileprivate let names: [(text: String, wanted: Wanted?)]
        let decrypts: Bool

        init(reading members: inout Members) {
            names = Set(members.required("Names", ParameterShapes.names).prefix(ParameterCommand.countMax)).sorted().map { ($0, try? Wanted($0)) }
            decrypts = members.flag("WithDecryption")
        }
    }

    struct Output: OutputStructure {
        fileprivate var found: [Wanted.Found] = []
        var invalid: [String] = []

        var capacityHint: Int { found.reduce(512) { $0 + $1.capacityHint } }

        func write(to json: inout JSONWriter) {
            json.list("InvalidParameters", invalid)
            json.array("Parameters", found) { $1.write(to: &$0) }
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource {
        let resources = input.names.compactMap { try? $0.wanted?.resource(call) }
        let ids = resources.flatMap { $0.as(ParameterResource.self)?.ids ?? [] }
        return ids.isEmpty ? resources.first ?? .any : .other(ParameterResource(ids))
    }

    /// No name was well-formed, so nothing was decided.
    static func needsNoRight(_ record: AuditFields) -> Bool { !record.has(.resource) }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        let keys = input.names.compactMap { $0.wanted?.key(call) }
        return try call.whenVisible(keys).flatMap { call throws(APIError) in
            try call.services.authorizer.read(keys.first, call) { call, rights throws(APIError) in try read(input, by: ParameterReader(call, rights))
            }
        }
    }

    private static func read(_ input: Input, by reader: ParameterReader) throws(APIError) -> Output {
        var output = Output()
        for (text, wanted) in input.names {
            do throws(APIError) {
                guard let wanted else { throw .parameterNotFound }
                output.found.append(try wanted.read(for: .getParameters, decrypts: input.decrypts, by: reader, sentAs: text))
            } catch {
                // Only an ARN of another region is invalid this late. A reference to a secret has other faults.
                let isElsewhere = if case .parameter? = wanted { error.code == .validation } else { false }
                guard error.code == .parameterNotFound || error.code == .versionNotFound || isElsewhere else { throw error }
                output.invalid.append(text)
            }
        }
        return output
    }
}
