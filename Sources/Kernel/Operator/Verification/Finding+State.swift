internal import CommandLine
internal import Keyring
internal import LMDB
internal import Node
internal import Processes
internal import State
internal import struct Raft.NodeID

/// Findings about the state files of nodes.
extension Finding {
    /// - Parameters:
    ///   - blockedReason: Why the repair is blocked; nil if it is not.
    ///   - isOnlyMember: Whether the cluster has no other node.
    package static func stateDamaged(on node: UInt64, cause: String, blockedReason: String?, isOnlyMember: Bool)
        -> Finding
    {
        let restoreAdvice =
            "stop the node, and restore a snapshot or keep what is readable: "
            + "conclave operator snapshot restore --salvage ITS_DIRECTORY --seal-key-file FILE --data-dir NEW_DIRECTORY"
        let advice =
            if blockedReason == nil {
                "Wait until the node has a sound state again."
            } else if isOnlyMember {
                "Check the disk and the memory. Then \(restoreAdvice)"
            } else {
                "Bring back the nodes that are named. If none is, check the disk and the memory of node \(node), then replace that "
                    + "node or name a sound one: conclave cluster verify --repair-from NODE --data-dir DIRECTORY. If no node is sound, \(restoreAdvice)"
            }
        return Finding(
            StateFindingCode.stateDamaged, subject: "node \(node)",
            text: "The state file of node \(node) is damaged: \(cause). The node serves no clients"
                + (blockedReason.map { ", and cannot repair itself: \($0)." } ?? " until it has repaired itself."),
            advice: advice)
    }
}

extension NodeContext {
    /// Compaction is not advised if the state file has less free space than this.
    private static let advisedFreeByteCountMin = 16 << 20

    /// Returns the findings about this node's state file that other nodes cannot detect.
    func stateFindings() async throws -> [Finding] {
        let node = member.node.id.raw
        let now = member.node.clock.now
        return try await runBlocking { [self] in
            [repairFinding(of: node, at: now), try deletionFinding(of: node), try compactionAdvice(for: node)]
                .compactMap { $0 } + fileFindings(of: node, at: now)
        }
    }

    /// Reports a deleted state file. The node does not restart by itself, since the open file may be the only copy.
    private func deletionFinding(of node: UInt64) throws -> Finding? {
        guard try store.environment.isFileDeleted() else { return nil }
        return Finding(
            StateFindingCode.stateDeleted, subject: "node \(node)",
            text: "The state file of node \(node) was deleted or replaced while the node runs. "
                + "The node still has it open, and loses it at a restart.",
            advice: "Write it again: conclave operator compact --data-dir ITS_DIRECTORY")
    }

    /// Reports a completed repair until the operator deletes the damaged copy.
    private func repairFinding(of node: UInt64, at now: Timestamp) -> Finding? {
        guard let record = DamageRecord(in: directory), let repair = record.repair,
            PrivateFile.exists(directory.damagedStateDirectory)
        else {
            return nil
        }
        return Finding(
            StateFindingCode.stateRepaired, severity: record.isRecent(at: now) ? .warning : .advice,
            subject: "node \(node)",
            text: "Node \(node) has recovered from \(repair.source). Its state file was damaged: \(record.cause).",
            advice:
                "Check the disk and the memory of node \(node). Then, on its machine, run: rm -r \(directory.damagedStateDirectory.shellQuoted)",
            since: Timestamp(millisecondsSince1970: repair.at))
    }

    private func compactionAdvice(for node: UInt64) throws -> Finding? {
        let statistics = try store.environment.statistics()
        guard statistics.freeBytes >= Self.advisedFreeByteCountMin, statistics.freeBytes > statistics.usedBytes / 2
        else { return nil }
        return Finding(
            StateFindingCode.stateMostlyFree, subject: "node \(node)",
            text:
                "\(statistics.freeBytes >> 20) of the \(statistics.usedBytes >> 20) MiB in the state file of node \(node) are free, "
                + "and may still hold deleted ciphertext.", advice: "conclave operator compact --data-dir ITS_DIRECTORY"
        )
    }
}

extension ClusterFindings {
    /// Returns the state findings that any node can derive from the statuses of the others.
    static func stateFindings(_ rows: [ClusterStatus.NodeRow]) -> [Finding] {
        var findings = rows.compactMap { row in
            row.verification?.damage.map {
                Finding.stateDamaged(
                    on: row.id, cause: $0, blockedReason: row.verification?.blockedReason, isOnlyMember: rows.count == 1
                )
            }
        }
        for row in rows {
            guard let failure = row.verification?.failure else { continue }
            findings.append(
                Finding(
                    StateFindingCode.stateUnverified, subject: "node \(row.id)",
                    text: "The state of node \(row.id) is not verified: \(failure).",
                    advice:
                        "Fix that cause, or delete what is named if all nodes name it. Then run: conclave cluster verify --data-dir DIRECTORY"
                ))
        }
        return findings + logFindings(rows) + [divergenceFinding(rows)].compactMap { $0 }
    }

    private static func divergenceFinding(_ rows: [ClusterStatus.NodeRow]) -> Finding? {
        let pairs = Set(
            rows.flatMap { row in (row.verification?.differsFrom ?? []).map { [min(row.id, $0), max(row.id, $0)] } })
        let outvotedNodes = rows.filter { $0.verification?.outvoted == true }.map(\.id)
        guard !pairs.isEmpty || !outvotedNodes.isEmpty else { return nil }
        let pairList = pairs.sorted { $0.lexicographicallyPrecedes($1) }.map { "\($0[0]) and \($0[1])" }.joined(
            separator: ", ")
        let summary = pairs.isEmpty ? "The states of the nodes differ" : "The states of these nodes differ: \(pairList)"
        return Finding(
            StateFindingCode.stateDiffers,
            text:
                "\(summary). No verification tells which is right, so no state is overwritten and no node gets a snapshot."
                + (outvotedNodes.isEmpty ? "" : " The minority answers no clients: \(describeNodes(outvotedNodes))."),
            advice:
                "The majority may be wrong. Save each side with conclave operator snapshot save FILE --local, and compare what they hold. "
                + "Then choose: conclave cluster verify --repair-from NODE --data-dir DIRECTORY",
            gracePeriod: .seconds(4))
    }
}
