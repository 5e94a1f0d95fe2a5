package import AuditRecords
internal import ByteCodec
internal import FoundationEssentials

/// An audit record with its node and position in the chain.
package struct AuditEntry: Sendable {
    package let node: UInt64
    /// The record's number and chain hash.
    package let head: ChainHead
    /// Without the secrets of tokens, which the files of releases before 0.14.0 may have.
    package let record: AuditRecord

    package init(node: UInt64, head: ChainHead, record: AuditRecord) {
        self.node = node
        self.head = head
        self.record = record.redactingTokens
    }
}

/// One page of search results from one node.
package struct AuditPage: ReadingStep {
    fileprivate let bytes: Data
    /// The record number at which the next page starts.
    package private(set) var next: UInt64
    /// Whether there are currently no more records.
    package private(set) var isLast: Bool
    /// Whether damaged records were skipped.
    package let hasDamage: Bool?
    package fileprivate(set) var hasAcceptedLoss: Bool?
    package var origin: UInt64?
    package var gap: TrailGap?

    package static var empty: Self { Self(bytes: Data(), next: 0, isLast: true, hasDamage: false) }
    package var isAtEnd: Bool { isLast }
    package var end: UInt64? { isLast ? next : nil }
    package mutating func resume(at record: UInt64) {
        next = record
        isLast = false
    }
    package mutating func clampCursor(at record: UInt64) { next = max(next, record) }

    /// - Parameter trail: The trail that was searched.
    package func entries(of trail: UInt64) throws -> [AuditEntry] {
        let bytes = [UInt8](bytes)
        let node = origin ?? trail
        return try ByteReader.decode(bytes.span.bytes) { reader throws(DecodingFailure) in
            var entries: [AuditEntry] = []
            while !reader.isAtEnd {
                entries.append(
                    AuditEntry(node: node, head: try ChainHead(from: &reader), record: try AuditRecord(from: &reader)))
            }
            return entries
        }
    }
}

extension Trail {
    package func search(_ query: AuditQuery, from start: UInt64, limit: Int) throws -> AuditPage {
        try reader.search(query, from: start, limit: limit)
    }

    package func findRequests(_ requests: Set<AuditID>, after count: UInt64) throws -> [AuditID: Bool] {
        try reader.findRequests(requests, after: count)
    }
}

/// Where the next scan step starts, and what the last one skipped.
struct ScanCursor {
    var nextRecord: UInt64
    var isLast = false
    var hasDamage = false
    var hasAcceptedLoss = false
}

extension ChainReader {
    static let stepDuration = Duration.milliseconds(500)
    private static let pageByteCount = 512 << 10

    /// Returns one page of matching records. Records that fail authentication are omitted.
    package func search(_ query: AuditQuery, from start: UInt64, limit: Int) throws -> AuditPage {
        var bytes = [UInt8]()
        var count = 0
        let cursor = try scan(query, from: start) { frame in
            frame.head.write(to: &bytes)
            bytes.write(field: frame.record.bytes, length: .uint32)
            count += 1
            return count < limit && bytes.count < Self.pageByteCount
        }
        return AuditPage(
            bytes: Data(bytes), next: cursor.nextRecord, isLast: cursor.isLast, hasDamage: cursor.hasDamage,
            hasAcceptedLoss: cursor.hasAcceptedLoss)
    }

    /// Finds which of `requests` have a record after record `count`. Each value says whether the recorded outcome is
    /// known.
    package func findRequests(_ requests: Set<AuditID>, after count: UInt64) throws -> [AuditID: Bool] {
        var isOutcomeKnownByRequest = [AuditID: Bool]()
        var remaining = requests
        var cursor = ScanCursor(nextRecord: count + 1)
        while !cursor.isLast, !remaining.isEmpty {
            cursor = try scan(AuditQuery(), from: cursor.nextRecord) { frame in
                guard remaining.contains(frame.requestID) else { return true }
                let isKnown = frame.fields[.outcome]?.equals(AuditOutcome.unknown.rawValue) == false
                isOutcomeKnownByRequest[frame.requestID] = isKnown
                if isKnown { remaining.remove(frame.requestID) }
                return !remaining.isEmpty
            }
        }
        return isOutcomeKnownByRequest
    }

    /// Runs one scan step. Verifies every record it passes, since tampering may be the reason that a record does not
    /// match.
    ///
    /// A step stops before damage unless it starts there. So only a step that starts at a damaged record reports
    /// damage, and the caller can read that step from a copy instead.
    ///
    /// - Parameter visit: Receives the authentic records that match. Returns whether to continue.
    func scan(_ query: AuditQuery, from start: UInt64, _ visit: (RecordFrame) -> Bool) throws -> ScanCursor {
        let count = head.count
        let isBackward = query.isNewestFirst
        let deadline = ContinuousClock.now + Self.stepDuration
        func isAtOrPast(_ number: UInt64, of other: UInt64) -> Bool { isBackward ? number <= other : number >= other }
        func successor(_ number: UInt64) -> UInt64 { isBackward ? number - 1 : number + 1 }
        let files = try files()
        let oldestRecord = files.first?.firstRecord ?? count + 1
        let isStartMissing =
            isCopy && oldestRecord > firstRecord && (isBackward ? start >= firstRecord : start < oldestRecord)
        // The accepted losses are read only when the step meets damage. If they cannot be read, the damage is reported.
        lazy var acceptedLossStarts = (try? acceptedLosses()) ?? []
        var hasAcceptedLoss = isStartMissing && acceptedLossStarts.contains(firstRecord)
        var hasDamage = isStartMissing && !hasAcceptedLoss
        func makeCursor(at next: UInt64, isLast: Bool = false) -> ScanCursor {
            ScanCursor(nextRecord: next, isLast: isLast, hasDamage: hasDamage, hasAcceptedLoss: hasAcceptedLoss)
        }
        for file in isBackward ? files.reversed() : files {
            let end = isBackward ? max(file.firstRecord, firstRecord) : file.lastRecord
            guard isAtOrPast(end, of: start) else { continue }
            if try !trustsSummaries || directory.summary(of: file).map(query.mayMatch) ?? true {
                let content = try directory.content(of: file)
                // An empty file may just have been deleted by retention.
                let isRetained = isCopy || !content.bytes.isEmpty || directory.compressedByteCount(of: file) != nil
                var expectedRecord =
                    isBackward ? min(start, file.lastRecord) : max(start, file.firstRecord, firstRecord)
                /// Call when the expected record is damaged or missing. Returns whether the step must stop before that
                /// record.
                func endsBeforeDamage() -> Bool {
                    if acceptedLossStarts.contains(where: { file.firstRecord <= $0 && $0 <= expectedRecord }) {
                        hasAcceptedLoss = true
                        return false
                    }
                    hasDamage = hasDamage || expectedRecord == start
                    return !hasDamage
                }
                let next: UInt64? = content.withReadableFrames(directory.key) { frames, _ in
                    for frame in isBackward ? frames.reversed() : frames {
                        let number = frame.head.count
                        guard number >= firstRecord, isAtOrPast(number, of: expectedRecord),
                            frame.isAuthentic(directory.key)
                        else {
                            continue
                        }
                        if number != expectedRecord, endsBeforeDamage() { return expectedRecord }
                        expectedRecord = successor(number)
                        if query.matches(frame), !visit(frame) { return expectedRecord }
                    }
                    return isRetained && isAtOrPast(end, of: expectedRecord) && file.firstRecord <= file.lastRecord
                        && endsBeforeDamage()
                        ? expectedRecord : nil
                }
                if let next { return makeCursor(at: next) }
            }
            if .now > deadline { return makeCursor(at: successor(end)) }
        }
        return makeCursor(at: isBackward ? 0 : count + 1, isLast: true)
    }
}
