internal import NIOCore
internal import NIOTLS
internal import TLS

/// One HTTP/1.1 connection: requests in, answers out in the order of the requests (RFC 9112, section 9.3.2).
///
/// Below it in the pipeline lies TLS, or nothing. Inbound buffers must be fresh and used by nobody else: they are changed and wiped where
/// they lie. Confined to the channel's event loop. The files `HTTPConnectionHandler+….swift` hold the ways in, out, and of time.
final class HTTPConnectionHandler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = Never
    typealias OutboundOut = ByteBuffer

    /// How far the life of the connection has come; it only moves forward.
    enum Phase: Int, Comparable {
        /// Requests are taken.
        case open
        /// No further request is taken; the answers that are owed go out.
        case lastAnswers
        /// Everything is handed to the channel; waiting until the peer has taken it.
        case flushing
        /// Our direction is closed; what still arrives is discarded, so that no reset destroys the answer on its way.
        case lingering
        case closed

        static func < (left: Phase, right: Phase) -> Bool { left.rawValue < right.rawValue }
    }

    /// A request whose answer is not written yet.
    struct Slot {
        let id: RequestID
        let closes: Bool
        let isHead: Bool
        var response: HTTPResponse?
        /// Set while the response waits for earlier ones.
        var memory: MemoryBudget.Reservation?
        /// The responder's call, and since when it has the request; see ``endOverdueCalls(at:)``.
        var call: (any ResponseOwner)?
        var handledAt: UInt64 = 0
        var isInterrupted = false
    }

    /// How many bytes are discarded while lingering before the peer is cut off.
    static let lingerByteCountMax = 4 * HTTPLimits.bodyBytesMax
    /// How many bytes of answers are collected before they are handed to the channel in the middle of a read.
    static let unflushedByteCountMax = 65_536

    let configuration: HTTPConnectionConfiguration
    let responder: any Responder
    /// Nil once it has been called.
    var handshakeCompleted: (() -> Void)?
    var context: ChannelHandlerContext?
    var remoteAddress: SocketAddress?
    let client: DisconnectNotifier
    let connection: ClientConnection
    let memory: MemoryBudget
    /// The part of the server's budget for unsent responses to clients without credentials.
    let anonymousOutput: InputBudget.Share
    /// Grows until no response waits.
    var anonymousOutputByteCount = 0
    /// Counts the call that was running when the connection closed, until it ends.
    var abandonedCall: (number: UInt64, memory: MemoryBudget.Reservation?)?
    var phase = Phase.open
    var isDraining = false
    /// Unlike one that drains, it waits for one more request.
    var isRetiring = false
    var isInputEnded = false
    /// Our goodbye has left.
    var isOutputEnded = false
    let isSecured: Bool
    var isHandshaking: Bool

    var input: InputBuffer
    let uploadBudget: InputBudget
    var upload: UploadingRequest?
    var parser = HTTPRequestParser()
    var isParsing = false
    var isReadSuppressed = false
    var requestCount: UInt64 = 0
    var ids = RequestIDGenerator()
    var isContinueSent = false
    var hasPipelined = false
    var discardedByteCount = 0

    let arrivals: ArrivalMonitor?
    var backlog = InputBacklog()
    var isBacklogWatched = false

    var strangersInARow = 0
    /// Runs while no further request is taken from a connection that brought too many of strangers.
    var brake: Scheduled<Void>?
    let pacer: LargeRequestPacer
    var pacing = Pacing.notAdmitted
    /// Whether the pacer has used up some of the current request's timeout.
    var hasWaitedForPacer = false

    var slots = CircularBuffer<Slot>(initialCapacity: 2)
    var firstSlotNumber: UInt64 = 0
    let waitingResponses: WaitingResponses

    var encoder: HTTPResponseEncoder
    var pendingOutput: ByteBuffer?
    /// The owner of the last response in `pendingOutput`.
    var outputOwner: (any ResponseOwner)?
    var isMoreOutputLikely = false
    var unflushedByteCount = 0
    var outstandingFlushCount = 0
    /// Whether the last flush that was followed was taken by the system at once.
    var isPeerPrompt = false
    var isFlushing = false
    /// Flushes since then whose end nobody waits for.
    var unfollowedFlushCount = 0
    var unfollowedByteCount = 0

    var wait = Wait.nothing
    var waitingSince = NIODeadline.uptimeNanoseconds(0)
    /// Set while a flush is outstanding.
    var writeProgress: WriteProgress?
    let timers: ConnectionTimers
    var timer: ConnectionTimers.Timer?

    /// - Parameters:
    ///   - budget: Shared by all connections of the server.
    ///   - uploadBudget: The same for ``Upload``s.
    ///   - isSecured: Whether a TLS handler lies below; time is counted from the end of its handshake then.
    ///   - timers: Shared by the server's connections on this event loop.
    ///   - pacer: Shared by the server's connections on this event loop.
    ///   - arrivals: Likewise; nil if requests need no arrival time.
    ///   - waitingResponses: Shared by the server's connections on this event loop.
    ///   - handshakeCompleted: Called once at the end of that handshake or, without TLS, at the first request.
    init(
        configuration: HTTPConnectionConfiguration, responder: any Responder, budget: InputBudget,
        uploadBudget: InputBudget = InputBudget(byteCountMax: 0), isSecured: Bool, client: DisconnectNotifier = DisconnectNotifier(),
        timers: ConnectionTimers = ConnectionTimers(), pacer: LargeRequestPacer = LargeRequestPacer(), arrivals: ArrivalMonitor? = nil,
        waitingResponses: WaitingResponses = WaitingResponses(),
        connection: ClientConnection = ClientConnection(), memory: MemoryBudget = MemoryBudget(),
        anonymousOutputBudget: InputBudget = InputBudget(byteCountMax: .max), handshakeCompleted: @escaping () -> Void = {}
    ) {
        self.timers = timers
        self.pacer = pacer
        self.arrivals = arrivals
        self.waitingResponses = waitingResponses
        self.connection = connection
        self.memory = memory
        anonymousOutput = InputBudget.Share(of: anonymousOutputBudget)
        self.client = client
        self.configuration = configuration
        self.responder = responder
        self.handshakeCompleted = handshakeCompleted
        input = InputBuffer(budget: budget)
        self.uploadBudget = uploadBudget
        self.isSecured = isSecured
        isHandshaking = isSecured
        encoder = HTTPResponseEncoder(secondsSince1970: configuration.secondsSince1970)
    }

    // MARK: Events

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        connection.handler = self
        arrivals?.add(self)
        input.share.onEviction = { [channel = context.channel] in channel.pipeline.fireUserInboundEventTriggered(EvictionEvent()) }
        anonymousOutput.onEviction = input.share.onEviction
        if context.channel.isActive { begin(context) }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        release()
        self.context = nil
    }

    private func begin(_ context: ChannelHandlerContext) {
        remoteAddress = context.channel.remoteAddress
        updateDeadline()
    }

    func channelActive(context: ChannelHandlerContext) {
        begin(context)
        context.fireChannelActive()
    }

    func channelInactive(context: ChannelHandlerContext) {
        release()
        context.fireChannelInactive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        receive(unwrapInboundIn(data))
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        settle()
        context.fireChannelReadComplete()
    }

    /// A read that the channel wants, or that a handler above asks for, waits while there is no room for more requests.
    func read(context: ChannelHandlerContext) {
        if wantsBytes { return context.read() }
        isReadSuppressed = true
        watchBacklog()
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        resume()
        context.fireChannelWritabilityChanged()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        switch event {
        case ChannelEvent.inputClosed:
            isInputEnded = true
            if phase != .lingering { resume() } else if isOutputEnded { close() }
            client.markDisconnected()
        case is RetireConnectionEvent: isRetiring = true
        case is ChannelShouldQuiesceEvent:
            isDraining = true
            client.drain()
            settle()
        case is EvictionEvent: handleEviction()
        case TLSUserEvent.handshakeCompleted:
            isHandshaking = false
            handshakeCompleted.take()?()
            updateDeadline()
        default: break
        }
        context.fireUserInboundEventTriggered(event)
    }

    /// The channel is broken (a reset, a TLS alert, a truncated stream): nothing more can be said on it.
    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        close()
    }
}
