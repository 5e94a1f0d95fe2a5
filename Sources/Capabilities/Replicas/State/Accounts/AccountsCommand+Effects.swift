import State

/// The parts of ``StateCommand`` that ``RegionCommand`` forwards.
extension AccountsCommand {
    var effects: CommandEffects {
        switch self {
        // Commits before answering, because access key lookups do not wait for a commit.
        case .storePart, .mergeRevocations, .removeRootKey, .takePart:
            CommandEffects(resource: nil, otherResources: [], permissions: .accountRevision, commit: .beforeResponse)
        case .share, .follow, .replaceAccount, .leave, .announceHome, .finishRejoin, .raiseEpoch, .setReportedHome,
            .discardLocalRevocations:
            .none
        }
    }

    var lowDiskExemption: Revocation? {
        switch self {
        case .storePart, .mergeRevocations, .removeRootKey, .takePart: .fromPairedCluster
        case .announceHome, .finishRejoin, .raiseEpoch, .setReportedHome: .pairedLink
        case .share, .follow, .replaceAccount, .leave, .discardLocalRevocations: nil
        }
    }

    /// The identities that the command carries, and the region that sent them.
    private var delivery: (part: AccountPart, region: String)? {
        switch self {
        case .storePart(let part, let region, _), .takePart(let part, let region, _): (part, region)
        case .share, .follow, .replaceAccount, .leave, .announceHome, .mergeRevocations, .removeRootKey, .finishRejoin,
            .raiseEpoch, .setReportedHome, .discardLocalRevocations:
            nil
        }
    }

    var wrappedKeys: [WrappedKey] {
        guard let part = delivery?.part else { return [] }
        return WrappedKey.all(part.rootKeys.map(\.wrappedSecret) + part.rows.flatMap(\.wrappedSecrets), in: .regions)
    }

    func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {
        guard let (part, region) = delivery, part.isLast, outcome == .deliveries([.done]) else { return }
        transition.recordSystemEvent(
            ReplicasAuditAction.accountReceived, ["account": transition.mutation.account.description, "region": region])
    }
}
