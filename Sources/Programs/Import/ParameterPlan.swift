/// The writes and labels that make one parameter in the cluster match the source.
///
/// The cluster assigns version numbers itself, so the history is replayed from its oldest version. A reference like
/// `NAME:120` then keeps its meaning.
struct ParameterPlan {
    /// The maximum number of padding versions. The source keeps only 100 versions, so copies of the oldest use up the
    /// earlier numbers, and later writes evict the copies again. If more would be needed, the history is renumbered
    /// from 1 instead.
    static let paddingVersionsMax = 1_000

    /// The versions to write, in order, each with the number that it will get.
    private(set) var writes: [ImportedParameterVersion] = []
    /// The labels to attach, keyed by the number of an existing or planned version.
    private(set) var labels: [Int: [String]] = [:]
    /// Describes what would be overwritten: "newest version", and labels.
    private(set) var conflicts: [String] = []
    /// How much lower the version numbers are than in the source. Nil if the cluster's history has diverged from the
    /// source's.
    private(set) var versionOffset: Int?

    var isEmpty: Bool { writes.isEmpty && labels.isEmpty }

    /// - Parameters:
    ///   - source: The history in the source, oldest first.
    ///   - existingVersions: The history in the cluster; empty for a new parameter.
    init(source: [ImportedParameterVersion], existingVersions: [ImportedParameterVersion]) {
        guard let oldest = source.first, let newest = source.last else { return }
        let offset = oldest.number - 1 > Self.paddingVersionsMax ? oldest.number - 1 : 0
        let replayedVersions = (Array(repeating: oldest, count: oldest.number - 1 - offset) + source).enumerated().map {
            $1.numbered($0 + 1)
        }
        let firstUnpaddedNumber = replayedVersions.count - source.count + 1
        let newestExistingNumber = existingVersions.last?.number ?? 0
        // Versions that the source has dropped since an earlier import cannot be compared.
        let comparableVersions = existingVersions.filter {
            $0.number >= firstUnpaddedNumber || $0.number == newestExistingNumber
        }
        if newestExistingNumber <= replayedVersions.count,
            comparableVersions.allSatisfy({ $0.matchesTypeAndValue(of: replayedVersions[$0.number - 1]) })
        {
            writes = Array(replayedVersions[newestExistingNumber...])
            self.versionOffset = offset
        } else if existingVersions.last?.matchesTypeAndValue(of: newest) != true {
            conflicts = ["newest version"]
        }

        for version in replayedVersions.suffix(source.count) {
            planLabels(
                labelsOf: version, existingVersions: existingVersions,
                isNewest: version.number == replayedVersions.count)
        }
        if self.versionOffset == nil, (writes.last ?? existingVersions.last)?.matchesTypeAndValue(of: newest) != true {
            appendWrite(newest, after: existingVersions)
        }
    }

    /// Returns the source's KMS keys whose versions would come under the cluster's default key. A write keeps the key of
    /// the version before it, which only a SecureString has.
    func lostKeys(after newest: ImportedParameterVersion?) -> [String] {
        let unprotected = writes.drop { newest?.ownKey != nil && $0.type == "SecureString" }
        return Set(unprotected.compactMap(\.ownKey)).sorted()
    }

    private mutating func planLabels(
        labelsOf version: ImportedParameterVersion, existingVersions: [ImportedParameterVersion], isNewest: Bool
    ) {
        for label in version.labels {
            let labelledVersion = existingVersions.first { $0.labels.contains(label) }
            if labelledVersion?.matchesTypeAndValue(of: version) == true { continue }
            let number =
                versionOffset != nil
                ? version.number : (existingVersions + writes).last { $0.matchesTypeAndValue(of: version) }?.number
            // Rewriting an old value briefly makes it the newest, so that counts as a conflict too.
            if labelledVersion != nil || number == nil && !isNewest { conflicts.append("label \(label)") }
            if number == nil { appendWrite(version, after: existingVersions) }
            labels[number ?? writes[writes.count - 1].number, default: []].append(label)
        }
    }

    private mutating func appendWrite(
        _ version: ImportedParameterVersion, after existingVersions: [ImportedParameterVersion]
    ) {
        writes.append(version.numbered(((writes.last ?? existingVersions.last)?.number ?? 0) + 1))
    }
}

extension ImportedParameterVersion {
    fileprivate func numbered(_ number: Int) -> ImportedParameterVersion {
        var version = self
        version.number = number
        return version
    }
}
