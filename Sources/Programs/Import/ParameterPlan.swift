/// The writes and labels that give the cluster what the source has of one parameter.
///
/// The cluster numbers versions itself, so a history is replayed from its oldest version on. A reference like `NAME:120` then keeps its meaning.
struct ParameterPlan {
    /// The source keeps 100 versions. Copies of the oldest use up the numbers before those, and the later writes push the copies out again.
    /// Beyond this many, the history is numbered from 1 instead.
    static let copiesMax = 1_000

    /// In order, each with the number that it will get.
    private(set) var writes: [ParameterVersion] = []
    /// The labels to attach, by the number of a version that the cluster has or will get.
    private(set) var labels: [Int: [String]] = [:]
    /// What would be overwritten: "newest version", and labels.
    private(set) var conflicts: [String] = []
    /// What the versions' numbers are lower by than in the source. Nil where the cluster has a history of its own.
    private(set) var offset: Int?

    var isEmpty: Bool { writes.isEmpty && labels.isEmpty }

    /// - Parameters:
    ///   - source: The history there, the oldest first.
    ///   - known: The history in the cluster; empty for a new parameter.
    init(source: [ParameterVersion], known: [ParameterVersion]) {
        guard let oldest = source.first, let newest = source.last else { return }
        let offset = oldest.number - 1 > Self.copiesMax ? oldest.number - 1 : 0
        let replay = (Array(repeating: oldest, count: oldest.number - 1 - offset) + source).enumerated().map { $1.numbered($0 + 1) }
        let firstReal = replay.count - source.count + 1
        let reached = known.last?.number ?? 0
        // Versions that the source has dropped since an earlier import cannot be compared.
        let compared = known.filter { $0.number >= firstReal || $0.number == reached }
        if reached <= replay.count, compared.allSatisfy({ $0.hasContent(of: replay[$0.number - 1]) }) {
            (writes, self.offset) = (Array(replay[reached...]), offset)
        } else if known.last?.hasContent(of: newest) != true {
            conflicts = ["newest version"]
        }

        for version in replay.suffix(source.count) { place(labelsOf: version, known: known, isNewest: version.number == replay.count) }
        if self.offset == nil, (writes.last ?? known.last)?.hasContent(of: newest) != true { append(newest, after: known) }
    }

    private mutating func place(labelsOf version: ParameterVersion, known: [ParameterVersion], isNewest: Bool) {
        for label in version.labels {
            let holder = known.first { $0.labels.contains(label) }
            if holder?.hasContent(of: version) == true { continue }
            let number = offset != nil ? version.number : (known + writes).last { $0.hasContent(of: version) }?.number
            // An old value that is written again is the newest for a moment.
            if holder != nil || number == nil && !isNewest { conflicts.append("label \(label)") }
            if number == nil { append(version, after: known) }
            labels[number ?? writes[writes.count - 1].number, default: []].append(label)
        }
    }

    private mutating func append(_ version: ParameterVersion, after known: [ParameterVersion]) {
        writes.append(version.numbered(((writes.last ?? known.last)?.number ?? 0) + 1))
    }
}

extension ParameterVersion {
    fileprivate func numbered(_ number: Int) -> ParameterVersion {
        var version = self
        version.number = number
        return version
    }
}
