internal import API
internal import State

extension Call {
    /// Rejects a call that needs a function to run now, while rotations are paused.
    ///
    /// - Throws: The error built by `makeError`, if the cluster was restored and its rotations are still paused.
    func refuseWhilePaused(_ makeError: (String) -> APIError) throws(APIError) {
        guard try store.runQuery({ try $0.areRotationsPaused() }) else { return }
        throw makeError(
            "This cluster was restored from a snapshot, and runs no function until its operator runs 'conclave rotation resume'."
        )
    }
}
