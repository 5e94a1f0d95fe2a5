package import AuditRecords
internal import ByteCodec
internal import FoundationEssentials

/// A record with its place.
package struct AuditEntry: Sendable {
    package let node: UInt64
    /// Its number and its link.
    package let head: ChainHead
    package let record: AuditRecord
}

/// Some of what a search finds on one node.
package struct AuditPage: ReadingStep {
    fileprivate let bytes: Data
    /// The number of the record to go on with.
    package private(set) var next: UInt64
    /// Whether there is none, for now.
    package private(set) var isLast: Bool
    /// Whether damaged records were passed over. Nil from a node before release 0.9.0.
    package let hasDamage: Bool?
    package fileprivate(set) var hasAcceptedLoss: Bool?
    package var origin: UInt64?
    package var gap: TrailGap?

    package static var nothing: Self { Self(bytes: Data(), next: 0, isLast: true, hasDamage: false) }
    package var isAtEnd: Bool { isLast }
    package var end: UInt64? { isLast ? next : nil }
    package mutating func goOn(at record: UInt64) { (next, isLast) = (record, false) }
    package mutating func stay(at record: UInt64) { next = max(next, record) }

    /// - Parameter trail: Which was searched.
    package func entries(of trail: UInt64) throws -> [AuditEntry] {
        let (bytes, node) = ([UInt8](bytes), origin ?? trail)
        return try ByteReader.decode(bytes.span.bytes) { reader throws(DecodingFailure) in
            var entries: [AuditEntry] = []
            while !reader.isAtEnd {
                entries.append(AuditEntry(node: node, head: try ChainHead(from: &reader), record: try AuditRecord(from: &reader)))
            }
            return entries
        }
    }
}

extension Trail {
    package func search(_ query: AuditQuery, from start: UInt64, limit: Int) throws -> AuditPage {
        try reader.search(query, from: start, limit: limit)
    }

    package func find(_ requests: Set<AuditID>, after count: UInt64) throws -> [AuditID: Bool] { try reader.find(requests, after: count) }
}

/// Where a step of a scan has ended, and what it has passed over.
struct ScanEnd {
    var next: UInt64
    var isLast = false
    var hasDamage = false
    var hasAcceptedLoss = false
}

extension ChainReader {
    static let stepDuration = Duration.milliseconds(500)
    private static let pageByteCount = 512 << 10

    /// A record that is not as it was written is left out.
    package func search(_ query: AuditQuery, from start: UInt64, limit: Int) throws -> AuditPage {
        var (bytes, count) = ([UInt8](), 0)
        let end = try scan(query, from: start) { frame in
            frame.head.write(to: &bytes)
            bytes.write(field: frame.record.bytes, length: .uint32)
            count += 1
            return count < limit && bytes.count < Self.pageByteCount
        }
        return AuditPage(bytes: Data(bytes), next: end.next, isLast: end.isLast, hasDamage: end.hasDamage, hasAcceptedLoss: end.hasAcceptedLoss)
    }

    /// Which of these requests are on record behind record `count`, and whether with a known outcome.
    func find(_ requests: Set<AuditID>, after count: UInt64) throws -> [AuditID: Bool] {
        var (found, open) = ([AuditID: Bool](), requests)
        var step = ScanEnd(next: count + 1)
        while !step.isLast, !open.isEmpty {
            step = try scan(AuditQuery(), from: step.next) { frame in
                guard open.contains(frame.request) else { return true }
                let isKnown = frame.fields[.outcome]?.equals(AuditOutcome.unknown.rawValue) == false
                found[frame.request] = isKnown
                if isKnown { open.remove(frame.request) }
                return !open.isEmpty
            }
        }
        return found
    }

    /// One step. It verifies every record that it passes, since an edit may be the reason why one does not match.
    ///
    /// A step ends before damage, unless it begins there. So only a step that begins at a damaged record has any, and a copy can take its place.
    ///
    /// - Parameter visit: Gets the genuine records that match. Returns whether to go on.
    func scan(_ query: AuditQuery, from start: UInt64, _ visit: (Frame) -> Bool) throws -> ScanEnd {
        let (count, isBackward, deadline) = (head.count, query.isNewestFirst, ContinuousClock.now + Self.stepDuration)
        func isAhead(_ number: UInt64, of other: UInt64) -> Bool { isBackward ? number <= other : number >= other }
        func behind(_ number: UInt64) -> UInt64 { isBackward ? number - 1 : number + 1 }
        let files = try files()
        let oldest = files.first?.first ?? count + 1
        let lacksBeginning = isCopy && oldest > first && (isBackward ? start >= first : start < oldest)
        var hasAcceptedLoss = lacksBeginning && acceptedLosses.contains(first)
        var hasDamage = lacksBeginning && !hasAcceptedLoss
        func ending(at next: UInt64, isLast: Bool = false) -> ScanEnd {
            ScanEnd(next: next, isLast: isLast, hasDamage: hasDamage, hasAcceptedLoss: hasAcceptedLoss)
        }
        for file in isBackward ? files.reversed() : files {
            let end = isBackward ? max(file.first, first) : file.last
            guard isAhead(end, of: start) else { continue }
            if try !trustsSummaries || directory.summary(of: file).map(query.mayMatch) ?? true {
                let content = try directory.content(of: file)
                // An empty one may have been deleted for its age a moment ago.
                let isKept = isCopy || !content.bytes.isEmpty || directory.packedByteCount(of: file) != nil
                var expected = isBackward ? min(start, file.last) : max(start, file.first, first)
                /// Call it when the expected record is damaged or missing.
                func endsBeforeDamage() -> Bool {
                    if acceptedLosses.contains(where: { file.first <= $0 && $0 <= expected }) {
                        hasAcceptedLoss = true
                        return false
                    }
                    hasDamage = hasDamage || expected == start
                    return !hasDamage
                }
                let next: UInt64? = content.withReadableFrames(directory.key) { frames, _ in
                    for frame in isBackward ? frames.reversed() : frames {
                        let number = frame.head.count
                        guard number >= first, isAhead(number, of: expected), frame.isGenuine(directory.key) else { continue }
                        if number != expected, endsBeforeDamage() { return expected }
                        expected = behind(number)
                        if query.matches(frame), !visit(frame) { return expected }
                    }
                    return isKept && isAhead(end, of: expected) && file.first <= file.last && endsBeforeDamage() ? expected : nil
                }
                if let next { return ending(at: next) }
            }
            if .now > deadline { return ending(at: behind(end)) }
        }
        return ending(at: isBackward ? 0 : count + 1, isLast: true)
    }
}
