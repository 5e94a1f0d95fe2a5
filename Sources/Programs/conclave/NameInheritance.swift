internal import CommandLine
internal import Glibc
internal import Keyring
internal import Logging
internal import Node
internal import Operator
internal import State
internal import Synchronization

/// Gives a node that has joined the cluster's public names, once, unless it has names or a certificate of its own.
///
/// The names are stored with the node's others. A marker file keeps the job across restarts, since the other nodes may
/// not answer in time.
final class NameInheritance: Sendable {
    /// How long the node's start waits for its peers to answer.
    private static let startDelayMax = Duration.seconds(2)

    private let node: NodeContext
    private let pendingFlag: Atomic<Bool>

    var isPending: Bool { pendingFlag.load(ordering: .relaxed) }

    init(on node: NodeContext, settings: ServeSettings) {
        self.node = node
        let marker = node.directory.inheritNamesMarkerFile
        let hasOwnNames = !settings.tlsNames.isEmpty || settings.certificateFiles != nil
        if hasOwnNames { unlink(marker) }
        pendingFlag = Atomic(!hasOwnNames && PrivateFile.exists(marker))
    }

    /// Tries to inherit before the first certificate is issued, so that no client sees one without the names.
    func inheritAtStart() async throws {
        guard isPending else { return }
        let deadline = ContinuousClock.now + Self.startDelayMax
        var view = try await node.member.refreshView()
        while !Self.hasEnoughAnswers(view), .now < deadline {
            try await Task.sleep(for: .milliseconds(50))
            view = try await node.member.refreshView()
        }
        guard try !inherit(from: view) else { return }
        node.logger.notice("the other nodes have not reported their public names; if they stay away, set tls-names")
    }

    /// - Returns: Whether this call has ended the job, so that the certificate must be issued again.
    func inherit(from view: ClusterView) throws -> Bool {
        let reports = view.peerStatuses.compactMap(\.apiCertificate)
        guard isPending, Self.hasEnoughAnswers(view), !reports.isEmpty else { return false }
        let names = PublicNames(peers: reports, nodes: try node.store.nodes()).inheritable
        if !names.isEmpty {
            try CertificateNames.add(names, to: node.directory)
            node.logger.notice(
                "the node inherits the cluster's public names", metadata: ["names": "\(names.joined(separator: ","))"])
        }
        unlink(node.directory.inheritNamesMarkerFile)
        pendingFlag.store(false, ordering: .relaxed)
        return true
    }

    /// It takes two certificates to tell a public name from one node's alias.
    private static func hasEnoughAnswers(_ view: ClusterView) -> Bool {
        view.peerStatuses.count >= min(2, view.localStatus.voters.count { $0 != view.localStatus.id })
    }
}
