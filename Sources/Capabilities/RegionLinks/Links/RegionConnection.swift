package import NIOCore
package import Encodings
package import Crypto

/// An outbound connection to a node of another region. Thread-safe; carries one request at a time, and closes when it
/// is released.
package protocol RegionConnection: AnyObject, Sendable {
    /// The address that was dialled.
    var address: NodeAddress { get }
    /// The certificate that the peer presented.
    var certificate: Certificate { get }
    /// False once either side has closed the connection.
    var isOpen: Bool { get }

    /// Sends a request and returns the response. The caller must wipe the response body. Cancelling the task closes the
    /// connection.
    func send(_ request: RegionFrame, within timeout: TimeAmount) async throws(RegionLinkFailure) -> RegionFrame
}
