internal import Encodings
internal import Raft
internal import State

/// The findings on both sides of a `cluster recover` whose other nodes were not lost (regions.md R34).
extension Finding {
    /// Returns the finding of the recovered cluster.
    static func returnedMembers(in store: StateStore) throws -> [Finding] {
        // Read first, so that a report is not missed while it moves into the state.
        let unrecorded = store.recoveryContact.facts.unrecorded
        guard let returned = try store.returnedMembers() ?? unrecorded else { return [] }
        return [
            Finding(
                ClusterFindingCode.formerMembersReturned, text: returned.text,
                advice: returned.rescueText + " Then run: conclave operator resume --data-dir DIRECTORY",
                since: returned.noticedAt)
        ]
    }

    /// Returns the finding of a node that a recovery gave up; nil for any other node.
    ///
    /// - Parameter wayBack: What a paired region needs before this cluster can return, as a clause.
    static func givenUp(in store: StateStore, wayBack: String?) -> Finding? {
        let contact = store.recoveryContact.facts
        guard let survivor = contact.survivor else { return nil }
        var text = "'conclave cluster recover' has made node \(survivor) the successor of this cluster, which fails "
        text += "/health and refuses clients. It may have the only copy of its last writes, so keep its data. "
        let since = contact.firstOwnChangeAt.map {
            UTCTime(millisecondsSince1970: $0.millisecondsSince1970 - clockMarginMilliseconds).text.prefix(19) + "Z"
        }
        if let since { text += "The successor lacks the writes since \(since). " }
        let rescue = ClusterPermissions.Hold.superseded.advice().replacing(
            "--since TIME", with: (since.map { "--since \($0) " } ?? "") + "--data-dir DIRECTORY")
        guard contact.hasMajority else {
            return Finding(
                ClusterFindingCode.clusterSuperseded, text: text + "This node has no majority.",
                advice: "Start the other old nodes. If they are lost, stop this node, run 'conclave cluster recover "
                    + "--accept-data-loss' on it, and start it: it stays superseded. " + rescue)
        }
        text += "Old access keys still work for KMS and stale reads, but it issues no sessions. "
        text += "If the recovery was a mistake, stop the recovered cluster, \(wayBack.map { "\($0), " } ?? "")"
        text += "and run 'conclave operator resume' \(store.servingCache.isFenced ? "on each node " : "")here."
        return Finding(ClusterFindingCode.clusterSuperseded, text: text, advice: rescue)
    }

    /// A call's audit record is a little older than its log entry, and may be from another node's clock.
    private static let clockMarginMilliseconds: Int64 = 2_000
}

extension [Finding] {
    /// Keeps the former members from advising to start the recovered node, which would serve clients beside them.
    func withAdviceForDepartedNode(_ contact: RecoveryContact.Facts) -> [Finding] {
        guard let node = contact.departedNode else { return self }
        return map { finding in
            guard finding.code == NodeFindingCode.nodeUnreachable.rawValue, finding.subject == "node \(node)" else {
                return finding
            }
            var finding = finding
            finding.advice =
                contact.survivor != nil
                ? "Nothing: 'conclave cluster recover' has made it the successor."
                : "Do not start it: it was recovered, and would serve clients beside this cluster. Keep its data until you have rescued "
                    + "its writes, and replace it. First: conclave cluster remove --node \(node) --data-dir DIRECTORY"
            return finding
        }
    }
}
