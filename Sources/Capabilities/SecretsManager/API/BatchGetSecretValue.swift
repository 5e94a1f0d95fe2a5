internal import API
internal import AuditRecords
internal import JSON
internal import NIOCore
internal import Secrets

/// BatchGetSecretValue (behaviour 3.3).
enum BatchGetSecretValue: Operation {
    static let name = "BatchGetSecretValue"
    static let cost = CostClass.query
    static let isReadOnly = true

    /// Most ids of one call, and most secrets of one page of the form with Filters; the default as well.
    static let secretsMax = 20
    /// A longer answer is written off the event loop: escapes can make it six times as long.
    private static let shortAnswerByteCountMax = 256 << 10

    struct Input: InputStructure {
        let secretIDs: [String]?
        let filters: [Filter]?
        let maxResults: Int64?
        let nextToken: String?

        init(reading members: inout Members) {
            secretIDs = members.optional("SecretIdList", Shapes.secretIDList)
            filters = members.optional("Filters", Shapes.filters)
            maxResults = members.optional("MaxResults", Shapes.maxResultsBatch)
            nextToken = members.optional("NextToken", Shapes.nextToken)
        }
    }

    struct Batch: OutputStructure {
        /// In the order of the request, or of the list.
        let values: [SecretValueOutput]
        let errors: [Failure]
        let nextToken: String?

        func write(to json: inout JSONWriter) {
            json.name("SecretValues")
            json.beginArray()
            for value in values {
                json.beginObject()
                value.write(to: &json)
                json.endObject()
            }
            json.endArray()
            json.name("Errors")
            json.beginArray()
            for failure in errors {
                json.beginObject()
                json.member("SecretId", failure.secretID)
                json.member("ErrorCode", failure.error.code.wire.type)
                if let message = failure.error.message { json.member("Message", message) }
                json.endObject()
            }
            json.endArray()
            if let nextToken { json.member("NextToken", nextToken) }
        }

        var capacityHint: Int { values.reduce(256) { $0 + $1.capacityHint } }
    }

    /// Why one of the secrets has no value in the answer. It does not fail the call.
    struct Failure: Sendable {
        /// As the caller gave it.
        let secretID: String
        let error: APIError
    }

    /// Each secret is decided about when it is read.
    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func alsoNeeds(_ input: Input, _ call: Call) -> [Right] { input.filters == nil ? [] : [Right("secretsmanager:ListSecrets")] }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        try batch(input, call).flatMap { batch throws(APIError) in
            guard batch.capacityHint > shortAnswerByteCountMax else { return .now(batch.encoded) }
            return try call.offload(holding: batch.capacityHint) { batch.encoded }
        }
    }

    /// A batch that hands out no value may come from somebody who may read none.
    static func needsNoRight(_ record: AuditFields) -> Bool { !record.has(.versionRead) }

    /// A batch that was denied one of its secrets is found among the denied calls.
    static func finish(_ record: inout AuditFields) {
        if record.has(.denied) { record = record.with(.denied) }
    }

    static func encode(_ output: ByteBuffer, _ call: Call) -> ByteBuffer { output }

    private static func batch(_ input: Input, _ call: Call) throws(APIError) -> Reply<Batch> {
        let ids = input.secretIDs ?? []
        guard let filters = input.filters else {
            try check(ids, input)
            return try values(of: ids, nextToken: nil, call)
        }
        guard ids.isEmpty else { throw APIError(.invalidParameter, "You can't specify a secret ID list and filters in the same request.") }
        return try page(filters, input, call).flatMap { page throws(APIError) in
            // The list has passed the read barrier for the values as well.
            var call = call
            call.state.isCurrent = true
            return try values(of: page.ids, nextToken: page.nextToken, call)
        }
    }

    /// What refuses a call by ids as a whole. The order of the checks is not known.
    private static func check(_ ids: [String], _ input: Input) throws(APIError) {
        guard !ids.isEmpty else { throw APIError(.invalidParameter, "You must specify a list of Secret IDs or a filter value.") }
        guard input.maxResults == nil else { throw APIError(.invalidParameter, "Max results can only be used with filters.") }
        guard ids.count <= secretsMax else {
            throw APIError(.invalidParameter, "The secret ID list has too many IDs. You can include up to \(secretsMax) secret IDs.")
        }
        // A list has one page, so no token belongs to it.
        guard input.nextToken == nil else { throw .invalidNextToken }
        for (index, id) in ids.enumerated() where ids[..<index].contains(where: { $0.utf8.elementsEqual(id.utf8) }) {
            throw APIError(
                .invalidRequest, "Duplicate secret ID encountered: \(id). You cannot enter duplicate secrets in the secret ID list.")
        }
    }

    /// The secrets that the filters select, by ARN: names are taken again, ARNs are not.
    private static func page(
        _ filters: [Filter], _ input: Input, _ call: Call
    ) throws(APIError) -> Reply<(ids: [String], nextToken: String?)> {
        let limit = input.maxResults.map { Int($0) } ?? secretsMax
        guard limit <= secretsMax else { throw APIError(.invalidRequest, "Max results must not exceed \(secretsMax).") }
        var query = ListQuery(account: call.account)
        query.limit = limit
        let scope = call.pageScope(filters.flatMap(\.tokenParameters))
        return try call.list(query, try FilterSet(filters), token: input.nextToken, scope).map { page in
            (page.records.map { call.arn(of: $0).description }, page.nextToken)
        }
    }

    /// Reads one value after the other, behind one barrier. All of it happens at once unless a write is on its way to one of the secrets.
    private static func values(of ids: [String], nextToken: String?, _ call: Call) throws(APIError) -> Reply<Batch> {
        try call.state.current().flatMap { secrets throws(APIError) in
            var call = call
            call.state = secrets
            var reply = Reply<[Item]>.now([])
            for id in ids {
                reply = try reply.flatMap { [call] items throws(APIError) in item(id, call).map { item in items + [item] } }
            }
            return reply.map { items in
                Batch(values: items.compactMap(\.value), errors: items.compactMap(\.failure), nextToken: nextToken)
            }
        }
    }

    private enum Item: Sendable {
        case value(SecretValueOutput)
        case failure(Failure)

        var value: SecretValueOutput? { if case .value(let value) = self { value } else { nil } }
        var failure: Failure? { if case .failure(let failure) = self { failure } else { nil } }
    }

    private static func item(_ id: String, _ call: Call) -> Reply<Item> {
        Reply.result { () throws(APIError) in
            // What is denied is the action of reading, whatever the call that asks for it (behaviour section 6).
            try call.services.authorizer.value(ofSecret: id, VersionSelector(), call)
        }.map { result in
            if case .failure(let error) = result { call.record(error, for: id) }
            return switch result {
            case .success(let value): .value(SecretValueOutput(value))
            case .failure(let error): .failure(Failure(secretID: id, error: error))
            }
        }
    }
}
