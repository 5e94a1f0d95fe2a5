internal import AccessGrants

/// What a plan says besides its changes.
struct Remarks: Codable, Equatable, Sendable {
    struct Problem: Codable, Equatable, Sendable {
        /// The position among the file's grants, if the problem is about one.
        var grantIndex: Int?
        let message: String
    }

    /// Why the file cannot be applied to this cluster.
    var problems: [Problem] = []
    /// Why this caller, with these flags, cannot carry out the plan now. A dry run only warns of them.
    var blockers: [String] = []
    /// Differences between file and cluster that the plan leaves.
    var drift: [String] = []
    /// How many entries of ``drift`` are items of the file that will not be as it says, which fails the run.
    var unappliedCount = 0
    /// What another file manages or none can declare, and therefore is no difference.
    var notes: [String] = []
    var warnings: [String] = []

    mutating func addUnapplied(_ item: some DeclaredItem, reason: String) {
        drift.append("\(item.label) \(reason)")
        unappliedCount += 1
    }

    mutating func add(_ other: Remarks) {
        problems += other.problems
        blockers += other.blockers
        drift += other.drift
        unappliedCount += other.unappliedCount
        notes += other.notes
        warnings += other.warnings
    }
}
