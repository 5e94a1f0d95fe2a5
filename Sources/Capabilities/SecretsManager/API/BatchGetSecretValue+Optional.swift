internal import API
internal import AuditRecords
internal import Crypto
internal import JSON
internal import Secrets
internal import State

/// `OptionalSecretIds`, with which Conclave's clients read a program's secrets in one round trip.
///
/// Like a search, it omits what the caller cannot read, without a refusal. The audit record does not list the requested
/// IDs, since a mistaken `--env-file` has values in their place.
extension BatchGetSecretValue {
    static let optionalSecretsMax = 100
    /// No more values are read beyond this size, so the response is no larger than that of `SecretIdList`.
    private static let optionalByteCountMax = 1 << 20

    struct OptionalBatch: OutputStructure {
        /// One for each ID, in request order.
        var values: [SecretValueOutput?] = []
        var capacityHint = 1_024

        func write(to json: inout JSONWriter) {
            json.array("SecretValues", values) { json, value in
                if let value { json.object(value.write) } else { json.null() }
            }
        }
    }

    static func readOptionalValues(of ids: [String], _ call: Call) throws(APIError) -> Reply<OptionalBatch> {
        try call.whenCurrent().flatMap { call throws(APIError) in
            var reply = Reply.now(OptionalBatch())
            for (index, id) in ids.enumerated() {
                // A detour through another thread lets the event loop serve its other connections.
                if index > 0, index.isMultiple(of: secretsMax) {
                    reply = try reply.flatMap { batch throws(APIError) in
                        try call.offload(extraByteCount: batch.capacityHint) { batch }
                    }
                }
                reply = try reply.flatMap { batch throws(APIError) in read(id, appendingTo: batch, call) }
            }
            return reply.map { batch in
                let omittedCount = batch.values.count { $0 == nil }
                if omittedCount > 0 { call.state.audit?.add { $0.add(.detail, "omitted=\(omittedCount)") } }
                return batch
            }
        }
    }

    private static func read(_ id: String, appendingTo batch: OptionalBatch, _ call: Call) -> Reply<OptionalBatch> {
        guard batch.capacityHint < optionalByteCountMax else {
            return .now(OptionalBatch(values: batch.values + [nil], capacityHint: batch.capacityHint))
        }
        return Reply.result { () throws(APIError) in
            // The clients' single reads name the stage too, and a policy may test it.
            try call.services.authorizer.value(ofSecret: id, VersionSelector(label: .current), call)
        }.map { result in
            let value = try? SecretValueOutput(describing: result.get(), call)
            return OptionalBatch(
                values: batch.values + [value], capacityHint: batch.capacityHint + (value?.capacityHint ?? 0))
        }
    }
}
