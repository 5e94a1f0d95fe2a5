internal import CLinux
internal import Glibc

/// An operating system thread that runs one closure to its end.
///
/// The log and the state machine block on the disk, which neither an event loop nor the concurrency pool may do, and an LMDB write
/// transaction must stay on one thread.
package final class WorkerThread: Sendable {
    private let handle: pthread_t

    /// Starts the thread.
    ///
    /// - Parameter name: What tools show of it: at most 15 bytes.
    package init(_ name: StaticString, _ body: @escaping @Sendable () -> Void) {
        precondition(name.utf8CodeUnitCount <= 15, "the kernel takes no longer name")
        let box = Unmanaged.passRetained(Body(name: name, run: body))
        var handle = pthread_t()
        let status = pthread_create(&handle, nil, { argument in
            // The argument is the box retained above, handed over to this thread alone.
            guard let argument else { return nil }
            let body = Unmanaged<Body>.fromOpaque(argument).takeRetainedValue()
            body.name.withUTF8Buffer { name in
                name.withMemoryRebound(to: CChar.self) { linux_name_thread($0.baseAddress) }
            }
            body.run()
            return nil
        }, box.toOpaque())
        precondition(status == 0, "the system cannot start another thread")
        self.handle = handle
    }

    /// For the calling thread: when it is woken and no core is free, it lets the running thread finish its turn.
    package static func wakePolitely() { linux_wake_politely() }

    /// Waits until the closure has returned. Call it once, from another thread.
    package func join() { pthread_join(handle, nil) }

    private final class Body: Sendable {
        let name: StaticString
        let run: @Sendable () -> Void

        init(name: StaticString, run: @escaping @Sendable () -> Void) {
            self.name = name
            self.run = run
        }
    }
}
