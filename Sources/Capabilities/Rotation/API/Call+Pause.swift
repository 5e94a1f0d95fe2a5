internal import API
internal import State

extension Call {
    /// Rejects a call that needs a function to run now, while rotations are paused.
    ///
    /// - Throws: The error built by `makeError`, unless the cluster may rotate.
    func refuseWhilePaused(_ makeError: (String) -> APIError) throws(APIError) {
        guard let hold = try store.runQuery({ try $0.permissions() }).rotate.hold else { return }
        throw makeError(hold.message("No function runs"))
    }
}
