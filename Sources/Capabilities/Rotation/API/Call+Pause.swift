internal import API
internal import State

extension Call {
    /// Rejects a call that needs a function to run now, while rotations are paused.
    ///
    /// - Throws: The error built by `makeError`, unless the cluster may rotate.
    func refuseWhilePaused(_ makeError: (String) -> APIError) throws(APIError) {
        guard let hold = try store.runQuery({ try $0.permissions() }).rotate.hold else { return }
        throw makeError(
            hold == .reverted || hold == .superseded
                ? "No function runs, because \(hold). The operator finds the fix in 'conclave status'."
                : "This cluster was restored from a snapshot, and runs no function until its operator runs 'conclave rotation resume'."
        )
    }
}
