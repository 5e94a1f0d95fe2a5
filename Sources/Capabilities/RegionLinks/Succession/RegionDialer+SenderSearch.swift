internal import Crypto
internal import Raft
internal import Replicas
internal import State

extension RegionDialer {
    private enum SearchResult: Sendable {
        case noSender(at: NodeID?)
        case unreachable
        case senderOrTimeout
    }

    private static let senderSearchTimeout = Duration.milliseconds(1_500)

    /// Whether another cluster may be delivering to the region in this one's name. Its link can end at any node, so the
    /// result is false only if all of them deny it.
    func mayHaveLivingSender(startingWith peer: GreetedLink) async throws -> Bool {
        guard peer.greeting.senderStatus == .notLinkedToThisNode else {
            return peer.greeting.senderStatus == .mayBeLinked
        }
        let record = try currentRecord()
        let firstNode = record.node(of: peer.link.certificate)
        let otherNodes = peer.greeting.introduction.members.activeNodeIDs.filter { $0 != firstNode }
        guard !otherNodes.isEmpty else { return false }
        let credential = try await localCluster.credential()
        let request = try localCluster.greetingRequest(to: record)
        let runtime = localCluster.runtime
        return await withTaskGroup(of: SearchResult.self) { tasks in
            defer { tasks.cancelAll() }
            for endpoint in region.endpoints {
                tasks.addTask {
                    // Error ignored: the node stays among those that have not answered.
                    guard let link = try? await runtime.connect(to: endpoint, of: record, as: credential, on: group),
                        let status = try? await link.greet(with: request).senderStatus
                    else { return .unreachable }
                    return status == .mayBeLinked ? .senderOrTimeout : .noSender(at: record.node(of: link.certificate))
                }
            }
            tasks.addTask {
                try? await runtime.sleep(for: Self.senderSearchTimeout)
                return .senderOrTimeout
            }
            var unansweredNodes = otherNodes
            for _ in region.endpoints where !unansweredNodes.isEmpty {
                switch await tasks.next() {
                case .noSender(let node): unansweredNodes.removeAll { $0 == node }
                case .unreachable: break
                case .senderOrTimeout, nil: return true
                }
            }
            return !unansweredNodes.isEmpty
        }
    }
}
