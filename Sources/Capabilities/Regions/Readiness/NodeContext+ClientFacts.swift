internal import Crypto
internal import Encodings
internal import Node
internal import Operator
internal import Raft
internal import Replicas
internal import Standby
internal import State
internal import Telemetry

/// Collects the facts behind the ``StandbyWarning``s.
extension NodeContext {
    /// Returns nil until the node has a certificate.
    func certificateFacts() throws -> CertificateFacts? {
        guard let record = try store.clusterRecord(), certificate.notAfter != nil else { return nil }
        return CertificateFacts(
            hosts: certificate.hosts,
            nodeHosts: try store.nodes().filter { $0.state == .active }.map {
                [$0.apiAddress.host, $0.peerAddress.host]
            },
            isFromClusterAuthority: try Certificate.bundle(pem: record.trustedPEM).contains(
                where: certificate.isIssued),
            isAuthorityValid: try Certificate(pem: record.authorityPEM).isValid(at: WallClock.seconds))
    }

    /// Compares this node's certificate with that of each primary.
    func certificateNameFindings() throws -> [Finding] {
        try store.standby.records(.incoming).compactMap { record in
            guard let needed = try store.get(StoredFacts.key(.remote, of: record.region))?.facts?.certificate
            else { return nil }
            return try certificateFacts()?.missingNamesFinding(
                of: needed, in: record.region, subject: "node \(member.node.id.raw)")
        }
    }
}
