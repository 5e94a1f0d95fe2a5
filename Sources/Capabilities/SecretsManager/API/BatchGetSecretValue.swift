internal import API
internal import AuditRecords
internal import Encodings
internal import JSON
internal import NIOCore
internal import Secrets
internal import State

/// BatchGetSecretValue (behaviour 3.3).
enum BatchGetSecretValue: Operation {
    static let name = "BatchGetSecretValue"
    static let cost = CostClass.query
    static let isReadOnly = true

    /// The maximum number of IDs in one call. With Filters, it is the maximum and default page size.
    static let secretsMax = 20
    /// A larger response is encoded off the event loop, since JSON escapes can make it six times as long.
    private static let inlineEncodingByteCountMax = 256 << 10

    struct Input: InputStructure {
        let secretIDs: [String]?
        let optionalSecretIDs: [String]?
        let filters: [Filter]?
        let maxResults: Int64?
        let nextToken: String?

        init(reading members: inout Members) {
            secretIDs = members.optional("SecretIdList", Shapes.secretIDList)
            optionalSecretIDs = members.optional(
                "OptionalSecretIds", StringListShape(count: 1...optionalSecretsMax, element: Shapes.secretID))
            filters = members.optional("Filters", Shapes.filters)
            maxResults = members.optional("MaxResults", Shapes.maxResultsBatch)
            nextToken = members.optional("NextToken", Shapes.nextToken)
        }
    }

    struct Batch: OutputStructure {
        /// In request order or, with Filters, in listing order.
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
                json.member("SecretId", failure.secretID.redactingTokens)
                json.member("ErrorCode", failure.error.code.jsonForm.type)
                if let message = failure.error.message { json.member("Message", message.redactingTokens) }
                json.endObject()
            }
            json.endArray()
            if let nextToken { json.member("NextToken", nextToken) }
        }

        var capacityHint: Int { values.reduce(256) { $0 + $1.capacityHint } }
    }

    /// Why one secret has no value in the response. Such a failure does not fail the call.
    struct Failure: Sendable {
        /// The ID as the caller gave it.
        let secretID: String
        let error: APIError
    }

    /// Each secret is authorized individually when it is read.
    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func additionalPermissions(_ input: Input, _ call: Call) -> [RequiredPermission] {
        input.filters == nil ? [] : [RequiredPermission("secretsmanager:ListSecrets")]
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        guard let ids = input.optionalSecretIDs else { return try encodeBatch(readBatch(input, call), call) }
        guard input.secretIDs == nil, input.filters == nil, input.maxResults == nil, input.nextToken == nil else {
            throw APIError(.invalidParameter, "OptionalSecretIds excludes all other members, so send it alone.")
        }
        return try encodeBatch(readOptionalValues(of: ids, call), call)
    }

    private static func encodeBatch(_ reply: Reply<some OutputStructure>, _ call: Call) throws(APIError)
        -> Reply<ByteBuffer>
    {
        try reply.flatMap { batch throws(APIError) in
            guard batch.capacityHint > inlineEncodingByteCountMax else { return .now(batch.encoded) }
            return try call.offload(extraByteCount: batch.capacityHint) { batch.encoded }
        }
    }

    /// A batch that returns no value may come from a caller who has no read permission.
    static func countsAgainstRefusalAuditQuota(_ record: AuditFields) -> Bool { !record.has(.versionRead) }

    /// Audits the call as denied if any of its secrets was denied.
    static func finalizeAuditRecord(_ record: inout AuditFields) {
        if record.has(.denied) { record = record.with(.denied) }
    }

    static func encode(_ output: ByteBuffer, _ call: Call) -> ByteBuffer { output }

    private static func readBatch(_ input: Input, _ call: Call) throws(APIError) -> Reply<Batch> {
        let ids = input.secretIDs ?? []
        guard let filters = input.filters else {
            try validateIDRequest(ids, input)
            return try readValues(of: ids, nextToken: nil, call)
        }
        guard ids.isEmpty else {
            throw APIError(.invalidParameter, "You can't specify a secret ID list and filters in the same request.")
        }
        return try listMatchingARNs(filters, input, call).flatMap { page throws(APIError) in
            // The listing has already passed the read barrier, which covers the values too.
            var call = call
            call.state.isCurrent = true
            return try readValues(of: page.ids, nextToken: page.nextToken, call)
        }
    }

    /// Validates a request that lists IDs. AWS's order of these checks is not known.
    private static func validateIDRequest(_ ids: [String], _ input: Input) throws(APIError) {
        guard !ids.isEmpty else {
            throw APIError(.invalidParameter, "You must specify a list of Secret IDs or a filter value.")
        }
        guard input.maxResults == nil else {
            throw APIError(.invalidParameter, "Max results can only be used with filters.")
        }
        guard ids.count <= secretsMax else {
            throw APIError(
                .invalidParameter,
                "The secret ID list has too many IDs. You can include up to \(secretsMax) secret IDs.")
        }
        // A request by IDs has only one page, so no token is valid for it.
        guard input.nextToken == nil else { throw .invalidNextToken }
        for (index, id) in ids.enumerated() where ids[..<index].contains(where: { $0.utf8.elementsEqual(id.utf8) }) {
            throw APIError(
                .invalidRequest,
                "Duplicate secret ID encountered: \(id). You cannot enter duplicate secrets in the secret ID list.")
        }
    }

    /// Returns the secrets that match the filters, by ARN, since names can be reused but ARNs cannot.
    private static func listMatchingARNs(
        _ filters: [Filter], _ input: Input, _ call: Call
    ) throws(APIError) -> Reply<(ids: [String], nextToken: String?)> {
        let limit = input.maxResults.map { Int($0) } ?? secretsMax
        guard limit <= secretsMax else { throw APIError(.invalidRequest, "Max results must not exceed \(secretsMax).") }
        var query = ListQuery(account: call.account)
        query.limit = limit
        let scope = call.pageScope(filters.flatMap(\.tokenParameters))
        return try call.list(query, FilterSet(filters), of: .values, token: input.nextToken, scope).map { page in
            (page.records.map { call.inSignedRegion(call.arn(of: $0).description) }, page.nextToken)
        }
    }

    /// Reads the values in sequence after a single read barrier. This completes synchronously unless a write to one of
    /// the secrets is in flight.
    private static func readValues(of ids: [String], nextToken: String?, _ call: Call) throws(APIError) -> Reply<Batch>
    {
        try call.state.afterReadBarrier().flatMap { currentState throws(APIError) in
            var call = call
            call.state = currentState
            var reply = Reply<[Item]>.now([])
            for id in ids {
                reply = try reply.flatMap { [call] items throws(APIError) in
                    try readItem(id, call).map { item throws(APIError) in
                        // Clients try another endpoint only if the whole call fails.
                        if let error = item.failure?.error, error.code == .serviceUnavailable,
                            call.mayBeRefusedAsOutdated
                        {
                            throw error
                        }
                        return items + [item]
                    }
                }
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

    private static func readItem(_ id: String, _ call: Call) -> Reply<Item> {
        Reply.result { () throws(APIError) in
            // A denial names the GetSecretValue action, whichever operation requests the value (behaviour section 6).
            try call.services.authorizer.value(ofSecret: id, VersionSelector(), call)
        }.map { result in
            if case .failure(let error) = result { call.auditBatchFailure(error, for: id) }
            return switch result {
            case .success(let value): .value(SecretValueOutput(value))
            case .failure(let error): .failure(Failure(secretID: id, error: error))
            }
        }
    }
}
