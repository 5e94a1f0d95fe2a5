internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import FoundationEssentials
internal import Operator
internal import Processes
internal import Raft
internal import State
internal import Synchronization

/// For each sink's name and each ``ChainID/key``, the first record that the sink is not known to have.
typealias ForwardedPositions = [String: [UInt64: UInt64]]

/// What a node knows about the forwarding of all chains.
///
/// Nodes exchange positions directly, and not through the log, so that forwarding goes on without a majority. A
/// position that is too low only makes a sink get records twice.
struct ForwardingState {
    /// Has an entry for each of this node's sinks, and for no other.
    var positions: ForwardedPositions
    /// The sinks of each other node that answered the last poll. Nil before the first poll.
    var sinksByNode: [UInt64: Set<String>]?
    /// For each node that does not answer, since when.
    var silentSince: [UInt64: ContinuousClock.Instant] = [:]
}

/// Tracks which records the sinks have, so that copies are forwarded when their own node cannot do it.
extension TrailCopier {
    /// How long a member may be silent before the others forward its records.
    private static let takeoverDelay = Swift.Duration.seconds(15)
    private static let saveInterval = Swift.Duration.seconds(5)

    func setForwardedPosition(_ nextRecord: UInt64, of chain: ChainID, to sink: String) {
        state.withLock { $0.forwarding.positions[sink]?[chain.key] = nextRecord }
    }

    /// The most records of this node's trail that another member has confirmed to hold. Nil without other members.
    var longestCopyCount: UInt64? {
        let confirmedCounts = state.withLock { $0.confirmedCountByNode }
        // Error ignored: no record then counts as copied.
        guard let peers = try? peers() else { return 0 }
        return peers.map { confirmedCounts[$0] ?? 0 }.max()
    }

    /// Whether this node has the lowest ID among the responding nodes that have the sink.
    func forwardsCopies(to sink: String) -> Bool {
        let sinksByNode = state.withLock { $0.forwarding.sinksByNode }
        return sinksByNode?.contains { $0.key < localNodeID && $0.value.contains(sink) } == false
    }

    /// Returns the copied records that the sink lacks, and that their node will not send: it is removed or silent, or
    /// has lost them.
    func copyBacklogs(for sink: String) throws -> [Backlog] {
        let forwarding = state.withLock { $0.forwarding }
        guard forwarding.sinksByNode != nil, let positions = forwarding.positions[sink] else { return [] }
        let removedNodes = Set(try store.nodes().filter { $0.state != .active }.map(\.id.raw))
        let copiesByChain = Dictionary(grouping: knownChains.filter { !$0.isOriginal }, by: \.chain)
        let backlogs: [Backlog] = copiesByChain.compactMap { chain, copies in
            let position = positions[chain.key]
            // Without a member's position, each restart would repeat its whole trail.
            let isSilent =
                position != nil && forwarding.silentSince[chain.node].map { .now - $0 > Self.takeoverDelay } == true
            guard chain.branch != nil || removedNodes.contains(chain.node) || isSilent,
                let first = position ?? copies.map(\.first).min(),
                let last = copies.max(by: { $1.isBetter(than: $0) })?.head.count, first <= last
            else { return nil }
            return Backlog(chain: chain, records: first...last)
        }
        return backlogs.sorted { $0.chain.key < $1.chain.key }
    }

    /// Whether copies may hold records that a sink lacks. Retention must then keep them.
    func hasUnforwardedCopies() throws -> Bool {
        let forwarding = state.withLock { $0.forwarding }
        return try forwarding.positions.keys.contains {
            try forwarding.sinksByNode == nil || !copyBacklogs(for: $0).isEmpty
        }
    }

    /// Warns of records of `node` that a sink lacks, and that the copies have deleted.
    func unforwardedWarnings(beforeRemovalOf node: UInt64) -> [String] {
        let copies = knownChains.filter { $0.chain == ChainID(node: node) && !$0.isOriginal }
        guard let firstCopied = copies.map(\.first).min() else { return [] }
        return state.withLock { $0.forwarding.positions }.sorted { $0.key < $1.key }.compactMap { sink, positions in
            guard let position = positions[node], position < firstCopied else { return nil }
            return "The audit records \(position) to \(firstCopied - 1) of node \(node) have not reached the \(sink), "
                + "and no copy has them. Keep its data directory."
        }
    }

    /// Polls the other nodes' positions, and stores them for the case that all nodes restart.
    func trackForwarding() async {
        guard let trail, state.withLock({ !$0.forwarding.positions.isEmpty }) else { return }
        let file = "\(directory.auditDirectory)/forwarded-copies"
        var saved = (try? await runBlocking { Self.readPositions(in: file, signedBy: trail) }) ?? [:]
        var nextSaveAt = ContinuousClock.now
        state.withLock { [saved] in $0.forwarding.raisePositions(to: saved, except: localNodeID) }
        repeat {
            await pollForwardedPositions()
            let positions = state.withLock { $0.forwarding.positions }
            guard positions != saved, .now >= nextSaveAt else { continue }
            nextSaveAt = .now + Self.saveInterval
            // Write errors are ignored: at worst some records are sent twice.
            if (try? await trailDiskLimiter.run({ try Self.write(positions, to: file, signedBy: trail) })) != nil {
                saved = positions
            }
        } while (try? await Task.sleep(for: .seconds(1))) != nil
    }

    private func pollForwardedPositions() async {
        let tasks = peersToAsk.map { node in
            (node: node, task: Task { () -> ForwardedPositions in try await sendAndDecode(node, .forwardedPositions) })
        }
        var answers: [UInt64: ForwardedPositions] = [:]
        var silentNodes: [UInt64] = []
        for (node, task) in tasks {
            do { answers[node] = try await task.value } catch {
                // Any other error comes from a running node, which forwards its own records.
                if error is NodeUnreachable { silentNodes.append(node) }
            }
        }
        state.withLock { [answers, silentNodes] in
            $0.forwarding.update(with: answers, silentNodes: silentNodes, on: localNodeID)
        }
    }

    /// The file is `signature | line feed | JSON`. Returns no positions unless it is signed by this node.
    private static func readPositions(in file: String, signedBy trail: Trail) -> ForwardedPositions {
        guard let lines = try? TextFile.read(file).split(separator: "\n").map(String.init), lines.count == 2,
            lines[0] == trail.signature(of: "copies \(lines[1])")
        else { return [:] }
        return (try? JSONDecoder().decode(ForwardedPositions.self, from: Data(lines[1].utf8))) ?? [:]
    }

    private static func write(_ positions: ForwardedPositions, to file: String, signedBy trail: Trail) throws {
        let json = String(decoding: try JSONEncoder().encode(positions), as: UTF8.self)
        try TextFile.write("\(trail.signature(of: "copies \(json)"))\n\(json)\n", to: file)
    }
}

extension ForwardingState {
    /// Takes the higher position of each chain, except this node's own.
    mutating func raisePositions(to others: ForwardedPositions, except localNode: UInt64) {
        for (sink, otherPositions) in others {
            positions[sink]?.merge(otherPositions.filter { $0.key != localNode }, uniquingKeysWith: max)
        }
    }

    mutating func update(with answers: [UInt64: ForwardedPositions], silentNodes: [UInt64], on localNode: UInt64) {
        for answer in answers.values { raisePositions(to: answer, except: localNode) }
        // A node's own position counts even if it is lower, since a node that has lost records reuses their numbers.
        for (node, answer) in answers {
            for (sink, ownPositions) in answer { positions[sink]?[node] = ownPositions[node] }
        }
        sinksByNode = answers.mapValues { Set($0.keys) }
        silentSince = Dictionary(uniqueKeysWithValues: silentNodes.map { ($0, silentSince[$0] ?? .now) })
    }
}
