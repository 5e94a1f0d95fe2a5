internal import API
internal import State

extension Call {
    /// For a call that is of no use unless a function runs now.
    ///
    /// - Throws: The refusal, in a restored cluster whose rotations are still paused.
    func refuseWhilePaused(_ refusal: (String) -> APIError) throws(APIError) {
        guard try store.ask({ try $0.areRotationsPaused() }) else { return }
        throw refusal("This cluster was restored from a snapshot, and runs no function until its operator runs 'conclave rotation resume'.")
    }
}
