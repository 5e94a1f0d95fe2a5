internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import JSON
internal import SecretReader

/// Compare-and-set writes, which never overwrite a value that the caller has not seen.
extension SingleSecretClient {
    /// A temporary label for the new version, since a version cannot be written without one.
    private static let draftLabel = LoginRule.draftLabel
    private static let attemptsMax = 12

    /// Stores what `change` makes of the current value. If another write comes first, `change` is applied to that.
    mutating func update(from current: FetchedVersion, _ change: (FetchedVersion) throws -> SecretBytes) async throws
        -> SecretOutcome
    {
        // Use the ARN, since the name may belong to another secret by the time of the write.
        id = current.arn
        var base = current
        for attempt in 1...Self.attemptsMax {
            let value = FetchedSecretValue(isText: true, bytes: try change(base))
            guard value.bytes.count <= ValueInput.byteCountMax else { throw ValueInput.tooLongError }
            do {
                let isChanged = value != base.value
                let version = isChanged ? try await replace(base, with: value) : base.versionID
                var outcome = SecretOutcome(name: base.name, arn: base.arn, versionId: version)
                (outcome.created, outcome.changed) = (false, isChanged)
                return outcome
            } catch is EditConflict {
                // A lost race can leave a version behind, and a secret has at most 100, so spread the writers out.
                try await Task.sleep(for: .milliseconds(Int.random(in: 0...min(100 << attempt, 3_000))))
                base = try await read(ValueReference(id: id))
            }
        }
        throw CommandFailure("'\(base.name)' keeps being changed by others; nothing was stored")
    }

    /// Replaces the value only if it is unchanged. PutSecretValue has no condition but moving a label does, so the
    /// value is written as a draft and then made current.
    ///
    /// - Returns: The ID of the new version.
    /// - Throws: ``EditConflict`` if `old` is no longer current.
    mutating func replace(_ old: FetchedVersion, with value: FetchedSecretValue) async throws -> String {
        // Move the current label onto the version that has it. This no-op detects a missing permission or an earlier
        // conflict before a draft exists.
        try await makeCurrent(old.versionID, after: old)
        let version: String
        do { version = try await putDraft(value).versionID } catch let refusal as LoginRefused {
            // A rotation may have finished since, which is a conflict and not the writer's mistake.
            try await makeCurrent(old.versionID, after: old)
            throw refusal
        }
        var failure: (any Error)?
        do { try await makeCurrent(version, after: old) } catch let conflict as EditConflict {
            failure = conflict
        } catch {
            // The label may have moved although the response was lost.
            if (try? await read(ValueReference(id: old.arn)))?.versionID != version { failure = error }
        }
        await removeDraftLabel(from: version)
        if let failure { throw failure }
        return version
    }

    /// Gives a secret without a value its first one.
    ///
    /// - Returns: Nil if another write came first.
    mutating func storeFirst(_ value: FetchedSecretValue) async throws -> SecretOutcome? {
        let (version, response) = try await putDraft(value)
        // A secret's first version is current at once. Any other move of the label fails if a version has it.
        var move: SecretsAnswer?
        if !response.list("VersionStages").contains(where: { $0.text == VersionPlan.currentLabel }) {
            move = try await send("UpdateSecretVersionStage") { json in
                json.member("VersionStage", VersionPlan.currentLabel)
                json.member("MoveToVersionId", version)
            }
        }
        await removeDraftLabel(from: version)
        guard move?.code != "InvalidParameterException" else { return nil }
        if let move { _ = try await checkResponse(move) }
        return SecretOutcome(response)
    }

    private mutating func putDraft(_ value: FetchedSecretValue) async throws -> (versionID: String, response: JSONValue)
    {
        let version = UUID().uuidString.lowercased()
        let response = try await call("PutSecretValue") { json in
            json.members(of: value, version: version)
            json.array("VersionStages", [Self.draftLabel]) { $0.string($1) }
        }
        return (version, response)
    }

    /// Ignores errors: a leftover label is harmless, and the next edit moves it.
    private mutating func removeDraftLabel(from version: String) async {
        _ = try? await send("UpdateSecretVersionStage") { json in
            json.member("VersionStage", Self.draftLabel)
            json.member("RemoveFromVersionId", version)
        }
    }

    private mutating func makeCurrent(_ version: String, after old: FetchedVersion) async throws {
        let answer = try await moveCurrentLabel(from: old.versionID, to: version)
        if answer.code == "InvalidParameterException" {
            let current = try await read(ValueReference(id: old.arn))
            guard current.versionID == old.versionID else { throw EditConflict(current: current) }
        }
        _ = try await checkResponse(answer)
    }
}
