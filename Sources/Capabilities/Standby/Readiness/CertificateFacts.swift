package import Operator

/// What clients see of a region's API certificate, as one of its nodes serves it. Part of ``RegionFacts``.
package struct CertificateFacts: Codable, Equatable, Sendable {
    /// In lower case, and without the names that work only within one machine or Kubernetes cluster.
    var names: [String]
    /// The ``names`` that belong to no single node.
    var publicNames: [String]
    var isFromClusterAuthority: Bool
    var isAuthorityValid: Bool

    /// - Parameter nodeHosts: For each node, the hosts of its own addresses. A host of several nodes is a proxy's.
    package init(hosts: [String], nodeHosts: [Set<String>], isFromClusterAuthority: Bool, isAuthorityValid: Bool) {
        let hosts = Set(hosts.map { $0.lowercased() })
        let services = hosts.filter { ($0 + ".").contains(".svc.") }
        let external = hosts.filter { host in
            !PublicNames.isLocal(host) && !services.contains { ($0 + ".").hasPrefix(host + ".") }
        }
        names = Array(external.sorted().prefix(PublicNames.countMax))
        publicNames = names.filter { name in nodeHosts.count { $0.contains { $0.lowercased() == name } } != 1 }
        self.isFromClusterAuthority = isFromClusterAuthority
        self.isAuthorityValid = isAuthorityValid
    }

    func covers(_ name: String) -> Bool { PublicNames.covers(names, name) }

    /// Reports the primary's public names that this certificate lacks.
    package func missingNamesFinding(of primary: CertificateFacts, in region: String, subject: String) -> Finding? {
        let missing = primary.publicNames.filter { !covers($0) }.prefix(RegionFacts.listedMax)
        guard !missing.isEmpty else { return nil }
        return Finding(
            StandbyWarning.nameMissing, subject: subject,
            text: "The certificate of \(subject) lacks names by which clients may call \(region): "
                + "\(missing.joined(separator: ", ")).",
            advice: isFromClusterAuthority
                ? "Add them to tls-names on every node, and restart it."
                : "Give every node a tls-certificate-file that has them, and reload it.")
    }
}
