package import AuditRecords

/// A filter for audit records.
package struct AuditQuery: Codable, Sendable {
    struct Term: Codable {
        let field: AuditField
        let text: String
    }

    private struct PatternTerm: Codable {
        let field: AuditField
        let pattern: TextPattern
    }

    /// A record must match at least one term of each clause.
    private var clauses: [[Term]] = []
    /// Like `clauses`, but with wildcards. A file's summary indexes whole values only, so patterns cannot exclude a
    /// file.
    private var patterns: [[PatternTerm]]?
    /// A record must match the values and patterns of at least one query of each group.
    private var alternatives: [[AuditQuery]]?
    /// The request IDs of which the record must have one.
    package var requests: [AuditID]?
    /// The time range in milliseconds since 1970. Both bounds are inclusive.
    package var since = Int64.min
    package var until = Int64.max
    /// The request ID that the record must have.
    package var request: AuditID?
    /// The chain hash that the record must have.
    package var link: AuditID?
    /// A field that the record must have, with any value.
    package var field: AuditField?
    package var isNewestFirst = false

    package init() {}

    /// Restricts the query to records that have one of `texts` in one of `fields`.
    package mutating func require(_ texts: String..., in fields: AuditField...) {
        clauses.append(fields.flatMap { field in texts.map { Term(field: field, text: $0) } })
    }

    /// Restricts the query to records that have one of many texts in `field`. A pattern for their common prefix rejects
    /// most other records with one comparison.
    package mutating func require(oneOf texts: [String], in field: AuditField) {
        clauses.append(texts.map { Term(field: field, text: $0) })
        guard let first = texts.min(), let last = texts.max(), texts.count > 1 else { return }
        let prefix = String(zip(first, last).prefix { $0 == $1 }.map(\.0))
        require(anyOf: [(field, TextPattern(prefix + "*"))])
    }

    /// Restricts the query to records in which at least one of the given fields matches its pattern.
    package mutating func require(anyOf choices: [(field: AuditField, pattern: TextPattern)]) {
        patterns = (patterns ?? []) + [choices.map { PatternTerm(field: $0.field, pattern: $0.pattern) }]
    }

    /// Restricts the query to records that pass the restriction for at least one of the values, if there are any.
    package mutating func require<Value, Failure>(
        anyOf values: [Value], _ restrict: (inout AuditQuery, Value) throws(Failure) -> Void
    ) throws(Failure) {
        guard let first = values.first else { return }
        guard values.count > 1 else { return try restrict(&self, first) }
        var group = Array(repeating: AuditQuery(), count: values.count)
        for index in values.indices { try restrict(&group[index], values[index]) }
        alternatives = (alternatives ?? []) + [group]
    }

    package func matches(requestID: AuditID?) -> Bool {
        request ?? requestID == requestID && requests?.contains { $0 == requestID } != false
    }

    /// Whether a record with these fields satisfies the required values and patterns.
    package func matches(_ fields: AuditFields) -> Bool {
        fields.bytes.withUnsafeBytes { matches(FieldReader(remainingBytes: $0)) }
    }

    func mayMatch(_ summary: FileSummary) -> Bool {
        summary.latestTime >= since && summary.earliestTime <= until
            && clauses.allSatisfy { $0.contains(where: summary.mayContain) }
            && (alternatives ?? []).allSatisfy { $0.contains { $0.mayMatch(summary) } }
    }

    func matches(_ frame: RecordFrame) -> Bool {
        guard frame.time >= since, frame.time <= until, matches(requestID: frame.requestID),
            link ?? frame.head.link == frame.head.link
        else {
            return false
        }
        if let field, frame.fields[field] == nil { return false }
        return matches(frame.fields)
    }

    private func matches(_ fields: FieldReader) -> Bool {
        for group in alternatives ?? [] where !group.contains(where: { $0.matches(fields) }) { return false }
        let matchesPatterns = patterns?.allSatisfy {
            $0.contains { term in fields.contains { $0.field == term.field && term.pattern.matches($0.text) } }
        }
        return matchesPatterns != false
            && clauses.allSatisfy {
                $0.contains { term in fields.contains { $0.field == term.field && $0.text.equals(term.text) } }
            }
    }
}
