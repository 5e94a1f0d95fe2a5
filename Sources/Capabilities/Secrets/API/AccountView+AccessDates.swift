internal import API
internal import NIOCore
internal import State

extension ReplicatedState {
    /// Collects the days on which secrets are read.
    var accessRecorder: AccessRecorder { component(AccessRecorder.self) }
}

/// Keeps `LastAccessedDate` consistent. Responses show only stored dates, so once one node has shown a date, every node
/// shows it.
extension AccountView {
    /// How long a response waits for this node's latest reads to be stored. After that it is sent without them.
    private static let accessDatesTimeout = TimeAmount.seconds(2)

    /// Returns this view once queries see every access date that any node may have shown, and the dates of this node's
    /// reads.
    ///
    /// - Parameter secret: Nil for all secrets of the account.
    func withAccessDates(of secret: SecretKey?) -> Reply<AccountView> {
        afterReadBarrier().flatMap { view in
            flushAccessDates(of: secret).flatMap { _ in waitForAccessDates() }.map { _ in view }
        }
    }

    private func flushAccessDates(of secret: SecretKey?) -> Reply<Void> {
        guard replicatedState.accessRecorder.hasUnstoredReads(of: secret?.name, in: secret?.account ?? account) else {
            return .now(())
        }
        let promise = eventLoop.makePromise(of: Void.self)
        let timeout = eventLoop.scheduleTask(in: Self.accessDatesTimeout) { promise.succeed() }
        replicatedState.accessRecorder.flush {
            promise.succeed()
            timeout.cancel()
        }
        return .later(promise.futureResult)
    }

    /// Stops waiting if a full disk blocks the commit, since an old date is better than no response.
    private func waitForAccessDates() -> Reply<Void> {
        if replicatedState.applier.areAccessDatesVisible { return .now(()) }
        let promise = eventLoop.makePromise(of: Void.self)
        replicatedState.applier.whenVisibleOrStalled(nil) { _ in promise.succeed() }
        return .later(promise.futureResult)
    }
}
