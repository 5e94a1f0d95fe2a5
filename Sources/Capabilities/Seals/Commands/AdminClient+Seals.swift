package import Operator

extension AdminClient {
    /// Whether the node runs, and waits for a seal or an operator to open it.
    package var isNodeSealed: Bool {
        let status = try? send(GetSealStateRequest()).status
        return status == .sealed || status == .closed
    }
}
