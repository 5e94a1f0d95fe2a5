internal import CommandLine
internal import Crypto
internal import Keyring
internal import Node
internal import Operator
internal import PeerLinks
internal import Processes
internal import State

/// Every node's source for the one fault that no leader can announce: that there is no leader.
///
/// Of the nodes that reach each other, the one with the lowest ID announces it, and later its end. Nothing can be
/// replicated meanwhile, so the node keeps its state in a file, which lets it announce the end after a restart.
struct OutageSource: NotificationSource {
    let node: NodeContext

    func observe() async throws -> Observation? {
        guard let view = node.member.lastView else { return nil }
        guard view.leader == nil, view.allStatuses.allSatisfy({ $0.leader == nil }) else { return Observation([]) }
        let localID = view.localStatus.id
        // The subject names this node, since a node that is cut off cannot know whether the others have a leader.
        let codes = try await node.statusReport().findings.map(\.code)
        let outages = Observation.outageCodes.filter { codes.contains($0.rawValue) }.map {
            Finding($0, subject: "cluster, as node \(localID) sees it", text: "", advice: "")
        }
        var observation = Observation(outages)
        observation.isComplete = false
        observation.allowsBeginnings = !view.peerStatuses.contains {
            $0.id < localID && $0.isDiskHanging != true && $0.integrity?.damage == nil
        }
        return observation
    }

    func loadState(of receiver: Receiver) async throws -> DeliveryState {
        let path = path(for: receiver)
        // A missing or damaged file must not keep the node from announcing an outage.
        let state = try? await runBlocking { try JSONText.value(DeliveryState.self, from: try PrivateFile.read(path)) }
        return state ?? DeliveryState()
    }

    func save(_ state: DeliveryState, of receiver: Receiver) async throws {
        let path = path(for: receiver)
        try await runBlocking {
            guard !state.openFindings.isEmpty || state.pendingMessage != nil else {
                return try PrivateFile.remove(path)
            }
            let json = JSONText.bytes(state)
            try PrivateFile.write(json.span.bytes, to: path)
        }
    }

    private func path(for receiver: Receiver) -> String { "\(node.directory.path)/outage-\(receiver.id)" }
}
