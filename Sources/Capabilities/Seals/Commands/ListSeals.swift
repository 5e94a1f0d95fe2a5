internal import API
internal import Keyring
internal import Operator
internal import State

/// Lists the seals that nodes have reported to the cluster, for the console. Each row has a node ID, or `all` for a
/// shared seal.
struct ListSeals: AdminQuery {
    struct Answer: Codable, Sendable {
        let seals: [SealRow]
    }

    static let name = "ListSeals"
    static let cost = CostClass.status
    static let requiresQuorum = false

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> Answer {
        try viewer.requireClusterAccess(
            "Seals protect all accounts, so only callers of the cluster's account list them.")
        let record = try SealRecord.current(in: node.store)
        let ownSealRows = record.ownSealsSortedByNode.flatMap { owner in
            owner.seals.map { SealRow($0.label, of: "\(owner.node)") }
        }
        return Answer(seals: record.sharedSeals.map { SealRow($0.label) } + ownSealRows)
    }

    func send(_ node: AdminClient) throws -> Answer { try node.query(self) }
}
