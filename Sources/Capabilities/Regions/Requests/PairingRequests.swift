internal import AuditRecords
internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Operator
internal import RegionLinks
internal import Replicas
internal import State

struct CreateRegionTokenRequest: AdminRequest {
    let validSeconds: Int64

    static let path = ["region", "_0", "createToken"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? {
        AuditFields(.write, ReplicasAuditAction.createRegionToken, ["validSeconds": "\(validSeconds)"])
    }

    func answer(on node: NodeContext) async throws -> SecretBytes {
        let handler = try node.regionHandler()
        let expiresAt = try AdminHandler.tokenExpiry(validSeconds: validSeconds)
        return SecretBytes(token: try await handler.createToken(expiresAt: expiresAt).text(), expiresAt: expiresAt)
    }
}

/// The arguments of `conclave region add`: the region to pair with, and how to reach and authenticate it.
struct RegionPairing: Codable, Sendable {
    var region: String
    /// Peer addresses of the remote region's nodes.
    var endpoints: [String]
    /// Addresses at which the remote region can dial this cluster. Nil means the nodes' peer addresses; empty means it
    /// cannot dial.
    var ownEndpoints: [String]?
    /// `RegionToken.key`, in hex.
    var tokenKey: String
    /// The SHA-256 hash of the remote CA certificate, taken from the token, in hex.
    var authority: String
}

struct AddRegionRequest: AdminRequest {
    let pairing: RegionPairing
    /// The operator's consent to replace the region's lost cluster.
    var replacesCluster: Bool?

    enum CodingKeys: String, CodingKey {
        case pairing = "_0"
        case replacesCluster
    }

    static let path = ["region", "_0", "add"]
    static let impact = AdminImpact.needsConsent
    var auditFields: AuditFields? {
        AuditFields(
            .write, ReplicasAuditAction.addRegion,
            ["region": pairing.region, "replacesCluster": replacesCluster?.description])
    }

    func answer(on node: NodeContext) async throws {
        let handler = try node.regionHandler()
        guard let key = Digest(hex: pairing.tokenKey.utf8.span.bytes),
            let authority = Digest(hex: pairing.authority.utf8.span.bytes)
        else {
            throw CommandFailure("this command and the node are from different releases; use the node's own executable")
        }
        try await handler.add(
            pairing.region, endpoints: pairing.endpoints.compactMap(NodeAddress.init),
            ownEndpoints: pairing.ownEndpoints?.compactMap(NodeAddress.init), token: (key, authority),
            replacesCluster: replacesCluster)
    }
}

/// The answer to ``RemoveRegionRequest``.
struct RegionRemoval: Codable, Sendable {
    /// The number of secrets and accounts with pending changes that the removed region will never receive.
    var droppedChanges: Int
    /// Whether the two regions shared accounts until the removal.
    var wereAccountsShared: Bool
}

/// Ends a pairing.
struct RemoveRegionRequest: AdminRequest {
    let region: String
    /// The operator's consent to the ``StandInPlan``.
    var endsStandIn: Bool?

    static let path = ["region", "_0", "remove"]
    static let impact = AdminImpact.needsConsent
    var auditFields: AuditFields? {
        AuditFields(
            .write, ReplicasAuditAction.removeRegion, ["region": region, "endsStandIn": endsStandIn?.description])
    }

    func answer(on node: NodeContext) async throws -> RegionRemoval {
        let handler = try node.regionHandler()
        try await handler.planRemoving(region).require(consent: endsStandIn)
        let accounts = RegionAccounts(try await handler.accounts())
        return RegionRemoval(
            droppedChanges: try await handler.remove(region).changeCount,
            wereAccountsShared: accounts.home == region || accounts.sharedWith.contains(region))
    }
}
