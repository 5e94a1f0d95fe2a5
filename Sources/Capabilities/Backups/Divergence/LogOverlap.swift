internal import State

/// How far the entries behind a backup's files agree with this cluster's log.
struct LogOverlap: Equatable, Sendable {
    /// The last entry that is known to be in both.
    var sharedIndex: UInt64?
    /// The first entry that is known not to be in this cluster's log.
    var foreignIndex: UInt64?
    /// Whether no change lies between the two.
    var isExact = false

    var isOwn: Bool { foreignIndex == nil && sharedIndex != nil }
}

extension LogOverlap {
    /// - Parameter matches: For consecutive changes, whether this cluster has each; nil if it cannot tell.
    init(_ matches: [(index: UInt64, isEqual: Bool?)]) {
        let before = matches.prefix { $0.isEqual != false }
        sharedIndex = before.last { $0.isEqual == true }?.index
        foreignIndex = matches.dropFirst(before.count).first?.index
        isExact = foreignIndex != nil && before.last?.isEqual == true
    }
}
