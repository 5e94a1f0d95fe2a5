internal import Node
internal import Operator

/// Every node's source for the critical findings that no leader can announce, because the node reaches none.
///
/// Of the leaderless nodes that reach each other, the one with the lowest ID announces them, and later their ends.
struct OutageSource: LocalSource {
    let topic = "outages"
    let node: NodeContext
    private let collector = FindingCollector()

    var directory: DataDirectory { node.directory }

    func observe(hasOpenFindings: Bool) async -> Observation? {
        guard let view = node.member.lastView else { return nil }
        if view.allStatuses.contains(where: { $0.role == .leader }) {
            guard hasOpenFindings else { return Observation([]) }
            var observation = Observation(withLeader: await collector.report(of: node))
            observation.allowsBeginnings = false
            return observation
        }
        let localID = view.localStatus.id
        var observation = Observation(withoutLeader: await collector.report(of: node), seenBy: localID)
        observation.allowsBeginnings = !view.peerStatuses.contains {
            $0.id < localID && $0.leader == nil && $0.isDiskHanging != true && $0.integrity.damage == nil
        }
        return observation
    }
}
