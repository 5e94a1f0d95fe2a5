internal import Encodings
package import Node
package import State

/// Works out by which names clients call the whole cluster, from the certificates that its nodes report.
///
/// No node's own address is such a name. Any other name is one if two nodes list it, or if every node that has further
/// names covers it. A name beside which other nodes have different ones is taken to be one node's alias.
package struct PublicNames {
    package typealias Report = NodeStatus.APICertificate

    /// The most names of one certificate that are reported, which keeps statuses and facts below their size limits.
    package static let countMax = 100

    /// The peers' certificates, without the nodes' own addresses.
    private let peers: [Report]
    private let nodeHosts: Set<String>
    private let nodeCount: Int

    /// - Parameter nodes: Includes removed nodes, which an operator's older certificate may still name.
    package init(peers: [Report], nodes: [NodeRecord]) {
        let active = nodes.filter { $0.state == .active }
        // An API address that several nodes advertise is a proxy's.
        let apiAddresses = nodes.map(\.apiAddress).filter { address in active.count { $0.apiAddress == address } < 2 }
        let nodeHosts = Set((apiAddresses + nodes.map(\.peerAddress)).map { $0.host.lowercased() })
        self.nodeHosts = nodeHosts
        self.peers = peers.map {
            Report(names: $0.names.filter { !nodeHosts.contains($0) }, isOperatorSupplied: $0.isOperatorSupplied)
        }
        nodeCount = active.count
    }

    /// Whether a host works only within one machine.
    package static func isLocal(_ host: String) -> Bool {
        ["localhost", "::1", "::", "0.0.0.0"].contains(host) || host.hasPrefix("127.")
    }

    /// Whether a certificate with `names` is valid for `name`. A wildcard stands for one label.
    package static func covers(_ names: [String], _ name: String) -> Bool {
        names.contains(name) || names.contains("*" + name.drop { $0 != "." })
    }

    /// The names for a joining node. Those of an operator's certificate are left out: its clients need not trust the
    /// cluster's CA, and inheriting them would hide the finding that asks for that certificate.
    package var inheritable: [String] { names(ownNames: []).filter(isIssuedByCluster) }

    /// Reports the cluster's names that a node's certificate lacks.
    func finding(for own: Report, ofNode node: UInt64) -> Finding? {
        let ownNames = own.names.filter { !nodeHosts.contains($0) }
        // A peer's wildcard does not say which name clients call, so any further name under it will do.
        let missing = names(ownNames: ownNames).filter { name in
            !Self.covers(own.names, name) && !ownNames.contains { Self.covers([name], $0) }
        }
        guard !missing.isEmpty else { return nil }
        let isCertain = nodeCount == 2 || missing.contains { name in peers.count { Self.covers($0.names, name) } > 1 }
        let needsOperatorCertificate = !missing.allSatisfy(isIssuedByCluster)
        let advice =
            own.isOperatorSupplied
            ? "Put a certificate that has these names into tls-certificate-file of node \(node), and send SIGHUP."
            : needsOperatorCertificate
                ? "Give node \(node) a certificate like the others', in tls-certificate-file and tls-key-file, and restart it."
                : "Add \(missing.joined(separator: ",")) to tls-names of node \(node), and restart it."
        return Finding(
            NodeFindingCode.publicNameMissing, severity: isCertain ? nil : .advice, subject: "node \(node)",
            text:
                "The certificate of node \(node) lacks names that \(isCertain ? "the other nodes have" : "one other node has"): "
                + "\(missing.prefix(Finding.listedMax).joined(separator: ", ")). "
                + "Clients that call the cluster by such a name fail whenever they reach this node.",
            advice: advice, gracePeriod: ClusterFindings.gracePeriod)
    }

    private func isIssuedByCluster(_ name: String) -> Bool {
        peers.contains { !$0.isOperatorSupplied && $0.names.contains(name) }
    }

    private func names(ownNames: [String]) -> [String] {
        let lists = (peers.map(\.names) + [ownNames]).filter { !$0.isEmpty }
        return Set(peers.flatMap(\.names)).sorted().filter { name in
            lists.count { $0.contains(name) } > 1 || lists.allSatisfy { Self.covers($0, name) }
        }
    }
}

extension NodeContext {
    /// Compares this node's certificate with those of the peers that answer.
    func publicNameFindings() throws -> [Finding] {
        guard let own = certificate.report, let view = member.lastView else { return [] }
        let names = PublicNames(peers: view.peerStatuses.compactMap(\.apiCertificate), nodes: try store.nodes())
        return [names.finding(for: own, ofNode: view.localStatus.id)].compactMap { $0 }
    }
}
