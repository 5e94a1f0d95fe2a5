internal import AWSClient
internal import AgentConfig
internal import HTTPClient
internal import JSON

/// Reads many values in one round trip, with Conclave's own members of BatchGetSecretValue and GetParameters.
///
/// A batch returns only what single reads would, and neither reports nor records why it omits a value. The caller
/// reads such a value singly, so errors and their audit records do not depend on batching.
extension APIClient {
    /// Adds the values that batches return to `versions`. Call it only after a response with `CanBatch`.
    ///
    /// - Parameter sources: Distinct, batchable and all of this kind.
    func readBatches(
        of sources: [ValueReference.Source], kind: ValueReference.Kind, into versions: inout FetchedVersions
    ) async throws(ClientFailure) {
        let batchSize = kind == .secret ? 100 : 10
        // A last batch of one would save no round trip.
        for start in stride(from: 0, to: sources.count - 1, by: batchSize) {
            let batch = Array(sources[start...].prefix(batchSize))
            let values: [FetchedVersion?]
            do throws(ClientFailure) {
                values = kind == .secret ? try await getSecrets(batch) : try await getParameters(batch)
            } catch {
                // Batches wait in a queue of the node, which single reads bypass.
                guard error.busy?.response.isThrottled == true else { throw error }
                return
            }
            // The call was refused.
            guard values.count == batch.count else { return }
            for case (let source, let value?) in zip(batch, values) { versions.add(value, for: source) }
        }
    }

    private func getSecrets(_ sources: [ValueReference.Source]) async throws(ClientFailure) -> [FetchedVersion?] {
        let answer = try await call("BatchGetSecretValue", isIdempotent: true) { json in
            json.array("OptionalSecretIds", sources) { $0.string($1.id) }
        }
        return zip(answer.json?.list("SecretValues") ?? [], sources).map { FetchedVersion(secret: $0, id: $1.id) }
    }

    private func getParameters(_ sources: [ValueReference.Source]) async throws(ClientFailure) -> [FetchedVersion?] {
        let answer = try await call("GetParameters", of: ParameterEntry.service) { json in
            json.array("OptionalNames", sources) { $0.string($1.nameWithSelector) }
            json.member("WithDecryption", true)
        }
        return (answer.json?.list("Parameters") ?? []).map(FetchedVersion.init(parameter:))
    }
}

extension ValueReference.Source {
    /// A batch has only the current versions of secrets, and one name of an invalid length fails all of it.
    var isBatchable: Bool {
        (kind == .parameter || stage == VersionPlan.currentLabel && versionID == nil)
            && !id.isEmpty && nameWithSelector.utf8.count <= 2_048
    }
}
