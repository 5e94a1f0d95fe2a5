internal import Node
internal import State

internal import struct Raft.NodeID

/// The progress of a rotation of the cluster's CA.
struct CARotationReport: Codable, Sendable {
    /// The current phase of the CA rotation: nodes start to trust the new CA, switch to its certificates, then drop the
    /// old CA.
    enum Phase: String, Codable, Sendable {
        case trusting, switching, dropping
    }

    var phase: Phase
    /// The nodes that have not completed the phase.
    var waitingForNodes: [UInt64]
    /// The paired regions that have not confirmed the phase's CAs.
    var waitingForRegions: [String]
    /// The regions in `waitingForRegions` that receive no updates because they are paused.
    var pausedRegions: [String]

    var isWaiting: Bool { !waitingForNodes.isEmpty || !waitingForRegions.isEmpty }

    var summary: String {
        let activity =
            switch phase {
            case .trusting: isWaiting ? "handing out the new authority" : "both authorities are trusted"
            case .switching: "replacing the certificates"
            case .dropping: "dropping the old authority"
            }
        if isWaiting { return "Authority rotation: \(activity). It waits for \(pendingDescription)." }
        let nextStepHint =
            phase == .trusting
            ? " When all clients trust both, and applications have new tokens, run: conclave operator rotate-authority --finish"
            : ""
        return "Authority rotation: \(activity)." + nextStepHint
    }

    /// Describes the nodes and regions that the rotation waits for, and what to do if the wait persists.
    var pendingDescription: String {
        let nodes = waitingForNodes.map { "node \($0)" }.joined(separator: ", ")
        let regions = waitingForRegions.map { name in
            pausedRegions.contains(name)
                ? "region \(name) (it is paused: resume or remove it)"
                : "region \(name) (it has not confirmed: it must be reachable)"
        }
        return ((nodes.isEmpty ? [] : ["\(nodes) (if one is down, start or remove it)"]) + regions).joined(
            separator: " and ")
    }
}

extension CARotationReport {
    init(_ progress: CARotationProgress) {
        switch progress.phase {
        case .trusting: phase = .trusting
        case .switching: phase = .switching
        case .dropping: phase = .dropping
        }
        waitingForNodes = progress.pendingNodes.map(\.raw)
        waitingForRegions = progress.pendingClusters.map(\.name)
        pausedRegions = progress.pendingClusters.filter(\.isPaused).map(\.name)
    }
}
