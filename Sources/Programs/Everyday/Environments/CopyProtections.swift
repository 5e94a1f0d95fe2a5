internal import AWSClient
internal import HTTPClient
internal import Import
internal import JSON
internal import SecretReader

/// Finds what protects the source of each copy, and what of that the target gets.
///
/// Within one account of a cluster, the node compares who may read both names. Between clusters or accounts nothing can
/// be compared or carried, so only the source's own policy and key count.
struct CopyProtections {
    struct Plan {
        /// Why only `--drop-protection` may write the value; nil if no protection ends.
        var refusal: String?
        /// Whether the node gave no comparison, perhaps because the caller may not write the target at all.
        var isUnchecked = false
        /// For a new target.
        var keyID: String?
        /// For a new target: the source's Deny statements.
        var policy: String?
        /// What the report says about the written value.
        var note: String?
        /// See ``ImportReport/Entry/skipped``.
        var skipped: [String] = []
    }

    private static let batchSize = 100

    private let source: APIClient
    private let target: APIClient
    private let isOneAccount: Bool
    private let jobs: [SecretCopier.Job]
    /// The node's answers for the current batch, by the index of the job.
    private var answers: [Int: JSONValue] = [:]

    init(of jobs: [SecretCopier.Job], from source: APIClient, to target: APIClient, isOneAccount: Bool) {
        self.jobs = jobs
        self.source = source
        self.target = target
        self.isOneAccount = isOneAccount
    }

    /// - Parameter existing: The job's target, if it exists.
    mutating func plan(forJob index: Int, into existing: SecretMetadata?) async throws -> Plan {
        // A target that was created or deleted since the batch was compared has other readers.
        let isOutdated = { (answer: JSONValue?) in
            if case .bool(let exists)? = answer?["TargetExists"] { exists != (existing != nil) } else { false }
        }
        if answers[index] == nil || isOutdated(answers[index]) { try await fetchBatch(from: index) }
        let answer = answers[index] ?? Self.problem("the cluster gave no answer")
        guard isOneAccount else { return try await planBetweenAccounts(jobs[index].source, answer, into: existing) }
        return Self.plan(isOutdated(answer) ? Self.problem("the target has just been created or deleted") : answer)
    }

    private static func plan(_ comparison: JSONValue) -> Plan {
        guard case .array(let protections)? = comparison["EndedProtections"] else {
            let problem = comparison["Problem"]?.text ?? "the cluster gave no comparison"
            return Plan(
                refusal: "cannot check who would gain access: \(problem); --drop-protection copies it unchecked",
                isUnchecked: true, note: "its protection was not checked")
        }
        var plan = Plan(
            keyID: comparison["KmsKeyId"]?.text, policy: comparison["ResourcePolicy"]?.text,
            skipped: comparison.list("NotCarried").compactMap(\.text))
        let kept = [plan.policy.map { _ in "Deny statements" }, plan.keyID.map { _ in "KMS key" }].compactMap { $0 }
        var notes = kept.isEmpty ? [] : ["with its " + kept.joined(separator: " and ")]
        if !protections.isEmpty {
            let ended = protections.compactMap { $0["Description"]?.text }.joined(separator: "; ")
            plan.refusal = "would lose protection: \(ended); protect the target first, or add --drop-protection"
            notes.append("loses protection: " + ended)
        }
        plan.note = notes.isEmpty ? nil : notes.joined(separator: "; ")
        return plan
    }

    private func planBetweenAccounts(_ secret: SecretMetadata, _ answer: JSONValue, into existing: SecretMetadata?)
        async throws -> Plan
    {
        let hasAnswer = answer["SourcePolicy"] != nil
        let protections = SourceProtections(
            keyID: (hasAnswer ? answer["SourceKmsKeyId"] : secret.json["KmsKeyId"])?.text,
            policy: try await Self.policy(of: Self.id(of: secret), answer, using: source))
        var lost = try await protections.lost(in: existing?.json) {
            let arn = existing?.arn ?? ""
            let answers = try await Self.compare([Pair(source: arn)], using: target)
            return try await Self.policy(of: arn, answers.first, using: target)
        }
        if !hasAnswer, secret.json["CreatedDate"] == nil { lost.append("its KMS key, if it has one (DescribeSecret)") }
        return Plan(refusal: lost.isEmpty ? nil : SourceProtections.refusal(losing: lost), skipped: lost)
    }

    /// Prefers the node's answer, which needs only the right to read the secret.
    private static func policy(of id: String, _ answer: JSONValue?, using client: APIClient) async throws
        -> SourceProtections.Policy
    {
        switch answer?["SourcePolicy"]?.text {
        case "none": .absent
        case "allows": .allowsOnly
        case "denies": .denies
        default: try await SourceProtections.Policy(of: id, using: client)
        }
    }

    private struct Pair {
        let source: String
        var version: String?
        var target: String?
    }

    private mutating func fetchBatch(from index: Int) async throws {
        let pairs = jobs[index...].prefix(Self.batchSize).map {
            Pair(
                source: Self.id(of: $0.source), version: $0.sourceVersion?.versionID,
                target: isOneAccount ? $0.target : nil)
        }
        let batch = try await Self.compare(pairs, using: isOneAccount ? target : source)
        answers = Dictionary(uniqueKeysWithValues: zip(index..., batch))
    }

    /// Returns an answer for each pair. A refused call is the problem of each.
    private static func compare(_ pairs: [Pair], using client: APIClient) async throws -> [JSONValue] {
        let answer = try await client.call("CompareSecretAccess", of: "Conclave", isIdempotent: true) { json in
            json.array("Copies", pairs) { json, pair in
                json.object { json in
                    json.member("SourceId", pair.source)
                    json.member("SourceVersionId", ifPresent: pair.version)
                    json.member("TargetId", ifPresent: pair.target)
                }
            }
        }
        if answer.status == 200 { return answer.json?.list("Comparisons") ?? [] }
        let isOlder = answer.code == "UnknownOperationException"
        return pairs.map { _ in problem(isOlder ? "the node is older than 0.14.0, so upgrade it" : answer.refusal) }
    }

    private static func problem(_ text: String) -> JSONValue {
        .object([JSONMember(name: "Problem", value: .string(text))])
    }

    private static func id(of secret: SecretMetadata) -> String { secret.arn.isEmpty ? secret.name : secret.arn }
}
