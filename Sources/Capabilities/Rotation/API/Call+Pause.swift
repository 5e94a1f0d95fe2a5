internal import API
internal import State

extension Call {
    /// Guards a call that is useless unless a function can run now.
    ///
    /// - Throws: The error built by `refusal`, if the cluster was restored and its rotations are still paused.
    func refuseWhilePaused(_ refusal: (String) -> APIError) throws(APIError) {
        guard try store.runQuery({ try $0.areRotationsPaused() }) else { return }
        throw refusal(
            "This cluster was restored from a snapshot, and runs no function until its operator runs 'conclave rotation resume'."
        )
    }
}
