/// Lets only the most recently used sessions of an event loop keep libssl's buffers, which take about 34 KiB each.
/// Confined to that loop.
///
/// Freeing them after every record, as `SSL_MODE_RELEASE_BUFFERS` does, costs a busy connection more than the
/// decryption of a short record. A timer would leave them to thousands of connections after a burst.
package final class RecentSessions {
    static let countMax = 32

    /// A ring in the order of arrival. A busy session thus loses its place now and then, and takes a new one.
    private var sessions = [TLSSession?](repeating: nil, count: countMax)
    private var nextIndex = 0

    package init() {}

    /// Call it whenever a session has read or written.
    func noteUse(of session: TLSSession) {
        guard session.recentIndex == nil else { return }
        if let oldest = exchange(&sessions[nextIndex], with: session) {
            oldest.recentIndex = nil
            oldest.releaseBuffers()
        }
        session.recentIndex = nextIndex
        nextIndex = (nextIndex + 1) % Self.countMax
    }

    /// Forgets the session of a closed connection, so that its keys are freed.
    func remove(_ session: TLSSession) {
        if let index = session.recentIndex.take() { sessions[index] = nil }
    }
}

@available(*, unavailable)
extension RecentSessions: Sendable {}
