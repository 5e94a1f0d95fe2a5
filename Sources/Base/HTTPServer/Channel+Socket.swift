internal import Glibc
internal import NIOCore

/// What the kernel knows about a connection before the channel has read that far. Call on the channel's event loop.
extension Channel {
    /// The number of bytes in the receive buffer.
    var unreadByteCount: Int {
        var count: CInt = 0
        withSocket { _ = ioctl($0, UInt(FIONREAD), &count) }
        return Int(count)
    }

    /// Whether the peer has closed or reset the connection, even behind bytes that are still unread.
    var hasPeerClosed: Bool {
        // Glibc does not export POLLRDHUP to Swift; see poll(2). Resets are reported without being asked for.
        let readHangUp: Int16 = 0x2000
        var readyCount: CInt = 0
        withSocket {
            var request = pollfd(fd: $0, events: readHangUp, revents: 0)
            readyCount = poll(&request, 1, 0)
        }
        return readyCount > 0
    }

    private func withSocket(_ body: (NIOBSDSocket.Handle) -> Void) {
        // This fails only for a closed socket, from which nothing more is read.
        _ = try? pipeline.syncOperations.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self, body)
    }
}
