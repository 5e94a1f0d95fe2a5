internal import API
internal import Identities
internal import Logging
internal import Node
internal import State

/// Closes the requests whose time is over or whose grant is gone, and removes those that ended long ago.
///
/// Each call tests an approval's end and its grant itself, by its node's clock. This task goes by the median of all
/// clocks, so it also stops a node that is behind by less than the tolerated skew.
struct RequestCloser: LeaderTask {
    let identities: IdentityCache
    let clock: ClusterClock
    let logger: Logger

    func run(with state: StateHandle) async {
        let state = state.timed { [clock] in clock.medianNow }
        await PeriodicTask("close access requests", state, logger).run(every: .seconds(1)) {
            try await close(with: state)
        }
    }

    /// A proposal that fails is made again in the next round.
    private func close(with state: StateHandle) async throws {
        var commands: [(account: AccountID, command: AccessRequestCommand)] = []
        func add(_ requests: [AccessRequestRecord], _ command: ([String]) -> AccessRequestCommand) {
            for (account, requests) in Dictionary(grouping: requests, by: \.account) {
                commands.append((account, command(requests.prefix(AccessRequestCommand.idCountMax).map(\.id))))
            }
        }
        let now = state.now
        let open = try state.store.accessRequests.open()
        let orphans = try open.filter { request in
            // The identities are read after the requests, so they are at least as new.
            try request.expiresAt > now
                && identities.account(request.account)?.identities.grant(id: request.grantID) == nil
        }
        add(open.filter { $0.expiresAt <= now }, AccessRequestCommand.expire)
        add(orphans) { .end($0, by: AccessRequestRecord.changedGrantCause) }
        if try state.store.permissions(at: now).pruneByAge.isAllowed {
            add(try state.store.accessRequests.removable(at: now), AccessRequestCommand.remove)
        }
        try await commands.attemptEach { account, command in
            try await state.proposeAndWait(Command(command), in: account).throwIfRefused()
        }
    }
}
