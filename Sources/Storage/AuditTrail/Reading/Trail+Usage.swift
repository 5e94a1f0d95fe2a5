internal import AuditRecords

/// Usage counts aggregated from audit records.
package struct AuditTally: ReadingStep {
    package enum Metric: Codable, Sendable {
        /// Counts secret values that were returned, by ``SecretRead``.
        case readings
        /// Counts records, by ``AccountDay``.
        case calls
    }

    package struct SecretRead: Hashable, Codable, Sendable {
        /// The ARN of the secret or parameter.
        package let secret: String
        /// Empty if KMS decrypted a parameter's ciphertext, since that record names no version.
        package let version: String
        /// The caller's ARN, or the role's ARN for a session that is not a person's own.
        package let reader: String
    }

    package struct AccountDay: Hashable, Codable, Sendable {
        package let account: String
        package let daysSince1970: Int64
    }

    package struct Sum: Codable, Sendable {
        package let count: Int
        package let lastTime: Int64

        fileprivate static func + (a: Sum, b: Sum) -> Sum {
            Sum(count: a.count + b.count, lastTime: max(a.lastTime, b.lastTime))
        }
    }

    fileprivate struct Substitute: Codable {
        let record: SubstituteRecord
        /// What the record has added to the step.
        let counts: AuditTally
    }

    /// What precedes a parameter's ARN in the recorded encryption context of a call to KMS.
    package static let parameterContextStart = #""PARAMETER_ARN":""#

    fileprivate var substitutes: [Substitute]?
    package fileprivate(set) var readings: [SecretRead: Sum] = [:]
    package fileprivate(set) var calls: [AccountDay: Int] = [:]
    /// The record number at which the next step starts; nil at the end.
    package fileprivate(set) var next: UInt64?
    package fileprivate(set) var end: UInt64?
    /// Whether damaged records were skipped.
    package fileprivate(set) var hasDamage: Bool?
    package fileprivate(set) var hasAcceptedLoss: Bool?
    package var origin: UInt64?
    package var gap: TrailGap?

    package init() {}

    package static var empty: Self { Self() }
    package var isAtEnd: Bool { next == nil }
    package mutating func resume(at record: UInt64) { next = record }
    package mutating func clampCursor(at record: UInt64) {}

    package mutating func add(_ other: AuditTally) {
        readings.merge(other.readings, uniquingKeysWith: +)
        calls.merge(other.calls, uniquingKeysWith: +)
    }

    /// Subtracts each ``SubstituteRecord`` of this step of `trail` that repeats another record.
    package mutating func subtractDuplicates(in trail: UInt64, matching query: AuditQuery, of trails: any ClusterTrails)
        async
    {
        guard let substitutes = substitutes.take() else { return }
        let duplicates = await trails.duplicates(among: substitutes.map(\.record), in: trail, matching: query)
        for substitute in substitutes where duplicates.contains(substitute.record.number) {
            calls.merge(substitute.counts.calls, uniquingKeysWith: -)
            readings.merge(substitute.counts.readings) { Sum(count: $0.count - $1.count, lastTime: $0.lastTime) }
        }
    }

    fileprivate mutating func add(_ metric: Metric, of frame: RecordFrame) {
        switch metric {
        case .readings: addSecretReads(of: frame)
        case .calls:
            let day = AccountDay(account: frame.fields[.account]?.text ?? "", daysSince1970: frame.time / 86_400_000)
            calls[day, default: 0] += 1
        }
    }

    private mutating func addSecretReads(of frame: RecordFrame) {
        for (field, text) in frame.fields where field == .detail && text.equals(AuditField.dailyCheckDetail) { return }
        var secret: UnsafeRawBufferPointer?
        for (field, text) in frame.fields {
            if field == .resource { secret = text }
            if field == .versionRead, let secret { addRead(of: secret.text, version: text.text, in: frame) }
        }
        guard frame.fields[.service]?.equals("kms") == true, let parameters = frame.fields[.parameters] else { return }
        let contexts = parameters.text.split(separator: Self.parameterContextStart).dropFirst()
        for arn in Set(contexts.map { String($0.prefix { $0 != "\"" }) }) { addRead(of: arn, version: "", in: frame) }
    }

    private mutating func addRead(of arn: String, version: String, in frame: RecordFrame) {
        // People who sign in share a role, and their sessions are named after them.
        let isPerson =
            frame.fields[.provider] != nil
            && frame.fields[.sourceIdentity].flatMap { frame.fields[.callerName]?.equals(bytes: $0) } == true
        guard let reader = (isPerson ? nil : frame.fields[.role]) ?? frame.fields[.caller] else { return }
        let reading = SecretRead(secret: arn, version: version, reader: reader.text)
        readings.merge(CollectionOfOne((reading, Sum(count: 1, lastTime: frame.time))), uniquingKeysWith: +)
    }
}

extension Trail {
    package func tally(_ metric: AuditTally.Metric, of query: AuditQuery, from start: UInt64) throws -> AuditTally {
        try reader.tally(metric, of: query, from: start)
    }
}

extension ChainReader {
    /// Keeps a step small enough for one message between nodes, even with the longest names.
    private static let rowsPerStepMax = 1_500

    /// Runs one step of an aggregation.
    package func tally(_ metric: AuditTally.Metric, of query: AuditQuery, from start: UInt64) throws -> AuditTally {
        var tally = AuditTally()
        var substitutes: [AuditTally.Substitute] = []
        let cursor = try scan(query, from: start) { frame in
            tally.add(metric, of: frame)
            if let record = SubstituteRecord(frame) {
                var counts = AuditTally()
                counts.add(metric, of: frame)
                substitutes.append(.init(record: record, counts: counts))
            }
            return tally.readings.count + tally.calls.count + 2 * substitutes.count < Self.rowsPerStepMax
        }
        tally.substitutes = substitutes
        (tally.next, tally.end) = cursor.isLast ? (nil, cursor.nextRecord) : (cursor.nextRecord, nil)
        tally.hasDamage = cursor.hasDamage
        tally.hasAcceptedLoss = cursor.hasAcceptedLoss
        return tally
    }
}
