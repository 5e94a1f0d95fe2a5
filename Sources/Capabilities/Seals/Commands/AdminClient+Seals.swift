internal import CommandLine
package import Operator

extension AdminClient {
    /// Whether the node runs, and waits for a seal or an operator to open it.
    package var isNodeSealed: Bool {
        let status = try? JSONText.value(SealState.self, from: sendRequest(SealRequest.state)).status
        return status == .sealed || status == .closed
    }
}
