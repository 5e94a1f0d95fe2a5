internal import NIOCore
internal import Synchronization

/// The way of a long answer to whoever asked: each piece has left before the next is made, so memory holds one.
///
/// Used by one thread, which is not an event loop's.
package final class AdminStream: Sendable {
    /// Writes a response body, on a thread of its own.
    package typealias Body = @Sendable (AdminStream) throws -> Void

    /// How long a reader may let a piece wait. The state's old pages are kept for it meanwhile.
    private static let patience = TimeAmount.seconds(30)

    private let channel: any Channel
    private let hasEnded = Atomic<Bool>(false)

    init(_ channel: any Channel) { self.channel = channel }

    /// Whether nobody listens any more.
    package var isEnded: Bool { hasEnded.load(ordering: .relaxed) }

    /// Returns when the piece has left, or never will.
    package func send(_ piece: [UInt8]) {
        guard !isEnded else { return }
        let channel = channel
        let overdue = channel.eventLoop.scheduleTask(in: Self.patience) { channel.close(promise: nil) }
        defer { overdue.cancel() }
        do { try channel.writeAndFlush(ByteBuffer(bytes: piece)).wait() } catch { hasEnded.store(true, ordering: .relaxed) }
    }

    func close() { channel.close(promise: nil) }
}
