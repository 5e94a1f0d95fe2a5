internal import Dispatch
internal import Glibc
internal import Synchronization

/// What happens to a running node from outside: signals, and requests to stop.
///
/// Sendable: the sources are kept alive and never touched after `init`.
package final class ProcessEvents: @unchecked Sendable {
    package enum Event: Sendable {
        /// ``stopCause`` tells why.
        case stop
        /// SIGHUP, for a node: read the certificate anew.
        case reload
    }

    /// Who asked for the stop.
    package enum StopCause: Equatable, Sendable {
        case signal
        /// The node itself, which says why.
        case node(String)
        /// `conclave operator close`: the process stays, and waits to be opened.
        case closed
    }

    /// Asks for the stop. Who asks first counts, but a signal also ends a node that is closing.
    package func stop(_ cause: StopCause) {
        firstCause.withLock { if $0 == nil || $0 == .closed { $0 = cause } }
        continuation.yield(.stop)
    }

    /// Nil until the stop is asked for.
    package var stopCause: StopCause? { firstCause.withLock { $0 } }
    package var isStopping: Bool { stopCause != nil }

    /// The events, in order. One reader.
    package let events: AsyncStream<Event>
    private let firstCause = Mutex<StopCause?>(nil)
    private let continuation: AsyncStream<Event>.Continuation
    private var sources: [any DispatchSourceProtocol] = []

    /// Takes the signals over from their default actions.
    ///
    /// - Parameter hangup: What SIGHUP means.
    package init(hangup: Event = .reload) {
        (events, continuation) = AsyncStream.makeStream(of: Event.self, bufferingPolicy: .bufferingNewest(16))
        let queue = DispatchQueue(label: "conclave.events")
        for (number, event) in [(SIGTERM, Event.stop), (SIGINT, .stop), (SIGHUP, hangup)] {
            signal(number, SIG_IGN)
            let source = DispatchSource.makeSignalSource(signal: number, queue: queue)
            // One per process: it lives until the process ends.
            source.setEventHandler { [unowned self] in if event == .stop { stop(.signal) } else { continuation.yield(event) } }
            sources.append(source)
        }
        for source in sources { source.resume() }
    }
}
