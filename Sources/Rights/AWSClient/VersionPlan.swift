/// The order in which to copy a secret's versions to another server, each with all its labels.
///
/// The current version goes first, so that concurrent readers never get an old value. Unlabelled versions come next,
/// then the rest. A version written without a label would become current, so each unlabelled one temporarily gets
/// AWSPREVIOUS, which the next write with that label removes.
package struct VersionPlan {
    package static let currentLabel = "AWSCURRENT"
    package static let previousLabel = "AWSPREVIOUS"

    /// The writes in order. `place` is the version's index in the input.
    package let writes: [(place: Int, labels: [String])]
    /// The version from which AWSPREVIOUS must be removed at the end; nil if no version is left holding it temporarily.
    package let removePreviousFrom: Int?
    /// The version to which AWSPREVIOUS is then restored: the current one, if it has both labels.
    package let restorePreviousTo: Int?

    /// - Parameter labels: Each version's labels, oldest version first.
    package init(_ labels: [[String]]) {
        let unlabelled = labels.indices.filter { labels[$0].isEmpty }
        let current = labels.indices.filter { labels[$0].contains(Self.currentLabel) }
        let others = labels.indices.filter { !unlabelled.contains($0) && !current.contains($0) }
        writes =
            current.map { ($0, labels[$0]) } + unlabelled.map { ($0, [Self.previousLabel]) }
            + others.map { ($0, labels[$0]) }
        restorePreviousTo = current.first { labels[$0].contains(Self.previousLabel) }
        removePreviousFrom = others.contains { labels[$0].contains(Self.previousLabel) } ? nil : unlabelled.last
    }
}
