/// A problem with an object of the archive, or with the sequence of its records.
struct ArchiveFinding: Codable {
    enum Kind: String, Codable { case missing, damaged, conflicting, unreadable }

    let kind: Kind
    let firstRecord: UInt64
    let lastRecord: UInt64
    /// The object concerned. For missing records, the object in which the trail resumes.
    let object: String
    let problem: String

    var text: String {
        "Records \(firstRecord) to \(lastRecord): \(problem). "
            + (kind == .missing ? "The trail resumes in \(object)." : "The object is \(object).")
    }
}

/// Tracks which records of one node number an archive holds. Its size grows with days and findings, not with records.
struct ArchiveCoverage {
    /// A range of records, with the times of its first and last one.
    struct Span {
        let first: UInt64
        let firstTime: Int64
        let firstObject: String
        var last: UInt64
        var lastTime: Int64
    }

    /// Limits the trails that a run is compared with, so that forged records cannot make the check quadratic.
    private static let trailsMax = 100

    /// Spans without gaps.
    private var runs: [Span] = []
    /// Indexes into `runs`, by the number of the record that would extend the run.
    private var runsByNextNumber: [UInt64: [Int]] = [:]
    private var objectFindings: [ArchiveFinding] = []
    /// The numbers that are not reported as missing.
    private var excludedNumbers = RangeSet<UInt64>()

    /// Adds a record that is not a duplicate.
    mutating func add(_ record: ArchivedRecord, from object: ArchiveObject) {
        let candidates = runsByNextNumber.removeValue(forKey: record.number) ?? []
        let index =
            candidates.min { abs(runs[$0].lastTime - record.time) < abs(runs[$1].lastTime - record.time) } ?? runs.count
        if index == runs.count {
            runs.append(
                Span(
                    first: record.number, firstTime: record.time, firstObject: object.name, last: record.number,
                    lastTime: record.time))
        }
        runs[index].last = record.number
        runs[index].lastTime = record.time
        if candidates.count > 1 { runsByNextNumber[record.number] = candidates.filter { $0 != index } }
        if runsByNextNumber[record.number + 1]?.count ?? 0 < Self.trailsMax {
            runsByNextNumber[record.number + 1, default: []].append(index)
        }
    }

    mutating func add(_ kind: ArchiveFinding.Kind, _ problem: String, about object: ArchiveObject) {
        objectFindings.append(
            ArchiveFinding(
                kind: kind, firstRecord: object.numbers.lowerBound, lastRecord: object.numbers.upperBound,
                object: object.name, problem: problem))
        excludeFromGaps(object)
    }

    /// Adds the coverage of another day.
    mutating func add(_ other: ArchiveCoverage) {
        runs += other.runs
        objectFindings += other.objectFindings
        excludedNumbers.formUnion(other.excludedNumbers)
    }

    /// Keeps the records of an object that exists, but was not read, from being reported as missing.
    mutating func excludeFromGaps(_ object: ArchiveObject) { excludedNumbers.insert(contentsOf: Range(object.numbers)) }

    /// Joins the runs into trails, oldest first. A restored cluster and another cluster start again at record 1, and
    /// a record does not name its cluster, so a run joins the trail that fits its numbers and is nearest in time.
    func assemble() -> (trails: [Span], findings: [ArchiveFinding]) {
        var trails = [Span]()
        var findings = objectFindings
        var excess: Span?
        for run in runs.sorted(by: { ($0.first, $0.firstTime) < ($1.first, $1.firstTime) }) {
            func nearestTrail(where fits: (Span) -> Bool) -> Int? {
                trails.indices.filter { fits(trails[$0]) }.min {
                    abs(trails[$0].lastTime - run.firstTime) < abs(trails[$1].lastTime - run.firstTime)
                }
            }
            guard
                let index = nearestTrail(where: { $0.last + 1 == run.first })
                    ?? nearestTrail(where: { $0.last < run.first && $0.lastTime <= run.lastTime })
            else {
                if trails.count < Self.trailsMax {
                    trails.append(run)
                } else {
                    var span = excess ?? run
                    span.last = max(span.last, run.last)
                    excess = span
                }
                continue
            }
            findings += RangeSet(trails[index].last + 1..<run.first).subtracting(excludedNumbers).ranges.map {
                ArchiveFinding(
                    kind: .missing, firstRecord: $0.lowerBound, lastRecord: $0.upperBound - 1, object: run.firstObject,
                    problem: "missing")
            }
            trails[index].last = run.last
            trails[index].lastTime = run.lastTime
        }
        if let excess {
            findings.append(
                ArchiveFinding(
                    kind: .damaged, firstRecord: excess.first, lastRecord: excess.last, object: excess.firstObject,
                    problem: "they form more than \(Self.trailsMax) trails, so they are probably forged"))
        }
        trails.sort { $0.firstTime < $1.firstTime }
        // Expiry removes the oldest objects first, so it explains a missing start only for the oldest trail.
        for trail in trails.dropFirst() where !RangeSet(1..<trail.first).isSubset(of: excludedNumbers) {
            findings.append(
                ArchiveFinding(
                    kind: .conflicting, firstRecord: trail.first, lastRecord: trail.last, object: trail.firstObject,
                    problem: "they continue no trail here; the node reused these numbers after a loss, or the records "
                        + "are forged, or they belong to another cluster whose earlier records are missing"))
        }
        return (trails, findings.sorted { $0.firstRecord < $1.firstRecord })
    }
}
