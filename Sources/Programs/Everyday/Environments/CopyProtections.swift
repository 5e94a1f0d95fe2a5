internal import AWSClient
internal import HTTPClient
internal import Import
internal import JSON
internal import SecretReader

/// Finds what protects the source of each copy, and what of that the target gets.
struct CopyProtections {
    /// How the two sides relate, which decides what can be compared.
    enum Route {
        /// TO's identity may read the source, so the node compares who may read both names.
        case oneIdentity
        /// The same users and roles may reach both sides, but no identity does. In addition to the rule for
        /// ``separate``, nothing may keep anybody from the source that does not apply to the target's name.
        case twoIdentities
        /// Other accounts or clusters. Nothing can be carried, and only the source's own policy and key count.
        case separate
    }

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
    let route: Route
    private let jobs: [SecretCopier.Job]
    /// The node's answers for the current batch, by the index of the job.
    private var answers: [Int: JSONValue] = [:]

    init(of jobs: [SecretCopier.Job], from source: APIClient, to target: APIClient, route: Route) {
        self.jobs = jobs
        self.source = source
        self.target = target
        self.route = route
    }

    /// - Parameter existing: The job's target, if it exists.
    mutating func plan(forJob index: Int, into existing: SecretMetadata?) async throws -> Plan {
        // A target that was created or deleted since the batch was compared has other readers.
        let isOutdated = { (answer: JSONValue?) in
            if case .bool(let exists)? = answer?["TargetExists"] { exists != (existing != nil) } else { false }
        }
        if answers[index] == nil || isOutdated(answers[index]) { try await fetchBatch(from: index) }
        let answer = answers[index] ?? Self.problem("the cluster gave no answer")
        guard route == .oneIdentity else { return try await planWithoutCarrying(jobs[index], answer, into: existing) }
        return Self.plan(isOutdated(answer) ? Self.problem("the target has just been created or deleted") : answer)
    }

    private static func unchecked(because problem: String) -> Plan {
        Plan(
            refusal: "cannot check who would gain access: \(problem); --drop-protection copies it unchecked",
            isUnchecked: true, note: "its protection was not checked")
    }

    private static func plan(_ comparison: JSONValue) -> Plan {
        guard case .array(let protections)? = comparison["EndedProtections"] else {
            return unchecked(because: comparison["Problem"]?.text ?? "the cluster gave no comparison")
        }
        var plan = Plan(
            keyID: comparison["KmsKeyId"]?.text, policy: comparison["ResourcePolicy"]?.text,
            skipped: comparison.list("NotCarried").compactMap(\.text))
        let kept = [plan.policy.map { _ in "Deny statements" }, plan.keyID.map { "KMS key " + $0 }].compactMap { $0 }
        var notes = kept.isEmpty ? [] : ["with the source's " + kept.joined(separator: " and ")]
        if !protections.isEmpty {
            let ended = protections.compactMap { $0["Description"]?.text }.joined(separator: "; ")
            var advice = "protect the target first"
            if case .bool(false)? = comparison["TargetExists"], plan.policy == nil,
                comparison["SourcePolicy"]?.text == "denies"
            {
                advice += ", have it copied by somebody who may get and put resource policies"
            }
            plan.refusal = "would lose protection: \(ended); \(advice), or add --drop-protection"
            notes.append("loses protection: " + ended)
        }
        plan.note = notes.isEmpty ? nil : notes.joined(separator: "; ")
        return plan
    }

    private func planWithoutCarrying(_ job: SecretCopier.Job, _ answer: JSONValue, into existing: SecretMetadata?)
        async throws -> Plan
    {
        if route == .twoIdentities {
            guard case .array(let ended)? = answer["EndedProtections"] else { return Self.plan(answer) }
            // An approval belongs to a name.
            if ended.contains(where: { $0["Kind"]?.text != "approval" || job.target != job.source.name }) {
                return Self.unchecked(
                    because: "a Deny, an approval or a key protects its source; copy it within one region, as one "
                        + "identity that may read FROM and write TO")
            }
        }
        let hasAnswer = answer["SourcePolicy"] != nil
        let protections = SourceProtections(
            keyID: (hasAnswer ? answer["SourceKmsKeyId"] : job.source.json["KmsKeyId"])?.text,
            policy: try await sourcePolicy(of: Self.id(of: job.source), answer, needsStatements: existing != nil))
        var lost = try await protections.lost(in: existing?.json) {
            try await .init(of: existing?.arn ?? job.target, using: target)
        }
        if !hasAnswer, job.source.json["CreatedDate"] == nil {
            lost.append("its KMS key, if it has one (DescribeSecret)")
        }
        return Plan(
            refusal: lost.isEmpty ? nil : SourceProtections.refusal(losing: lost),
            skipped: protections.notCopied(losing: lost))
    }

    /// Prefers the node's answer, which needs only the right to read the secret.
    private func sourcePolicy(of id: String, _ answer: JSONValue, needsStatements: Bool) async throws
        -> SourceProtections.Policy
    {
        switch answer["SourcePolicy"]?.text {
        case "none": return .absent
        case "allows": return .allowsOnly
        case "denies":
            guard needsStatements, try await !source.lacksPermission("secretsmanager:GetResourcePolicy", on: id) else {
                return .denies(nil)
            }
        default: break
        }
        return try await SourceProtections.Policy(of: id, using: source)
    }

    /// The node may answer only the first ones. A refused call is the problem of each.
    private mutating func fetchBatch(from index: Int) async throws {
        let (batch, route) = (Array(jobs[index...].prefix(Self.batchSize)), route)
        let client = route == .oneIdentity ? target : source
        let answer = try await client.call("CompareSecretAccess", of: "Conclave", isIdempotent: true) { json in
            json.array("Copies", batch) { json, job in
                json.object { json in
                    json.member("SourceId", Self.id(of: job.source))
                    json.member("SourceVersionId", ifPresent: job.sourceVersion?.versionID)
                    if route != .separate { json.member("TargetId", job.target) }
                    if route == .twoIdentities { json.member("AssumeOpenTarget", true) }
                }
            }
        }
        let isOlder = answer.code == "UnknownOperationException"
        let comparisons =
            answer.status == 200
            ? answer.json?.list("Comparisons") ?? []
            : batch.map { _ in Self.problem(isOlder ? "the node is older than 0.14.0, so upgrade it" : answer.refusal) }
        answers = Dictionary(uniqueKeysWithValues: zip(index..., comparisons))
    }

    private static func problem(_ text: String) -> JSONValue {
        .object([JSONMember(name: "Problem", value: .string(text))])
    }

    private static func id(of secret: SecretMetadata) -> String { secret.arn.isEmpty ? secret.name : secret.arn }
}
