internal import API
internal import Keyring
internal import Operator
internal import State

/// The seals that the nodes have reported to the cluster, for the console. Each row names its node by id, or is of `all`.
struct ListSeals: Look {
    struct Answer: Codable, Sendable {
        let seals: [SealRow]
    }

    static let name = "ListSeals"
    static let cost = CostClass.status
    static let needsMajority = false

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> Answer {
        try viewer.requireCluster("Seals protect all accounts, so only callers of the cluster's account list them.")
        let record = try node.store.seals()
        let own = record.ownInOrder.flatMap { owner in owner.seals.map { SealRow($0.label, of: "\(owner.node)") } }
        return Answer(seals: record.shared.map { SealRow($0.label) } + own)
    }

    func ask(_ node: AdminClient) throws -> Answer { try node.look(self) }
}
