internal import CommandLine

/// Chooses the next node to remove when the cluster has more nodes than the chart asks for.
enum ScaleDown {
    struct Member {
        let id: UInt64
        /// The ordinal of the member's pod; nil for a node outside the StatefulSet, which is never removed.
        let ordinal: Int?
        /// Whether the member is a reachable voter.
        let isServing: Bool
    }

    /// Unreachable nodes are removed first, since each removal needs a majority of the remaining nodes. The leader is
    /// removed last.
    ///
    /// - Returns: Nil if there is no surplus node.
    /// - Throws: ``CommandFailure`` if the remaining nodes would have no majority.
    static func nextToRemove(of members: [Member], nodeCount: Int, leader: UInt64) throws(CommandFailure) -> UInt64? {
        func isSurplus(_ member: Member) -> Bool { member.ordinal.map { $0 >= nodeCount } ?? false }
        func removalOrder(_ member: Member) -> (Int, UInt64) {
            (member.id == leader ? 2 : member.isServing ? 1 : 0, member.id)
        }
        guard let next = members.filter(isSurplus).min(by: { removalOrder($0) < removalOrder($1) }) else { return nil }
        let remainingMembers = members.filter { !isSurplus($0) }
        guard 2 * remainingMembers.count(where: \.isServing) > remainingMembers.count else {
            throw CommandFailure("node \(next.id) is removed only when a majority of the nodes that stay answers")
        }
        return next.id
    }
}
