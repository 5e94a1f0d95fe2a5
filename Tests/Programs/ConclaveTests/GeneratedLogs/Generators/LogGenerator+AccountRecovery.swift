@testable import Replicas
@testable import State

extension LogGenerator {
    /// Lets this region fetch accounts as their home, lose them to the peer, and rejoin it.
    func generateAccountRecovery() throws {
        let propose = proposer(of: RegionCommand.self)
        try propose(90, .accounts(.leave))
        // Deleting a user with a key leaves a local revocation.
        let user = userRow()
        for row in [user, ChangeIdentities.Row(key: user.key, content: nil)] {
            try submit(
                Command(AccountCommand.changeIdentities(ChangeIdentities(basis: accountRevision(), rows: [row]))))
        }
        try propose(80, .accounts(.discardLocalRevocations))
        let peer = try connectedPeer()
        try propose(90, .setLevel(peerLevel(), region: peer))
        let version = AccountVersion(
            region: peer, position: TimelinePosition(timeline: .founding, index: number(0...9)))
        func part(_ rootKey: PutAccessKey) -> AccountPart {
            AccountPart(isFirst: true, isLast: true, rows: [userRow()], rootKeys: [rootKey], version: version)
        }
        try propose(80, .accounts(.takePart(part(accessKey()), from: peer, fetchID: maybe(1))))
        try propose(80, .accounts(.raiseEpoch(number(0...2), from: peer, session: session(of: peer))))

        let home = AccountsHome(region: peer, promotionEpoch: 3, sharedWithRegions: [store.scope.region])
        try propose(90, .accounts(.announceHome(home, session: session(of: peer))))
        try propose(90, .rejoin(region: peer))
        let rootKey = accessKey()
        try propose(90, .accounts(.storePart(part(rootKey), from: peer, session: session(of: peer))))
        try propose(80, .accounts(.finishRejoin(from: peer, session: session(of: peer))))
        try propose(70, .accounts(.removeRootKey(rootKey.id, from: peer, session: session(of: peer))))
        let revocation = KeyRevocation(
            account: account, keyID: rootKey.id, id: number(1...3), status: pick([.deactivated, .deleted, .lifted]))
        try propose(80, .accounts(.mergeRevocations([revocation], from: peer, session: session(of: peer))))
        try propose(80, .accounts(.setReportedHome(maybe(AccountsHome(region: store.scope.region)), by: home)))
    }
}
