/// The order in which to copy a secret's versions to another server, each with all its labels.
///
/// The current version goes first, so that concurrent readers never get an old value. Unlabelled versions come next,
/// then the rest. A version written without a label would become current, so each unlabelled one temporarily gets
/// AWSPREVIOUS, which the next write with that label removes.
package struct VersionPlan {
    package static let currentLabel = "AWSCURRENT"
    package static let previousLabel = "AWSPREVIOUS"

    /// The writes in order. `index` is the version's position in the initializer's `labels`.
    package let writes: [(index: Int, labels: [String])]
    /// The version from which AWSPREVIOUS must be removed at the end; nil if no version is left holding it temporarily.
    package let removePreviousFrom: Int?
    /// The version to which AWSPREVIOUS is then restored: the current one, if it has both labels.
    package let restorePreviousTo: Int?

    /// - Parameter labels: Each version's labels, oldest version first.
    package init(_ labels: [[String]]) {
        let unlabelledIndices = labels.indices.filter { labels[$0].isEmpty }
        let currentIndices = labels.indices.filter { labels[$0].contains(Self.currentLabel) }
        let otherIndices = labels.indices.filter { !unlabelledIndices.contains($0) && !currentIndices.contains($0) }
        writes =
            currentIndices.map { ($0, labels[$0]) } + unlabelledIndices.map { ($0, [Self.previousLabel]) }
            + otherIndices.map { ($0, labels[$0]) }
        restorePreviousTo = currentIndices.first { labels[$0].contains(Self.previousLabel) }
        removePreviousFrom =
            otherIndices.contains { labels[$0].contains(Self.previousLabel) } ? nil : unlabelledIndices.last
    }
}
