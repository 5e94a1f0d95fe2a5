internal import Glibc
internal import Synchronization

/// Defers Ctrl-C and SIGTERM, so that a command can first say what it has done. A second signal ends it at once.
enum Interruption {
    private static let signalNumber = Atomic<CInt>(0)

    static var isRequested: Bool { signalNumber.load(ordering: .relaxed) != 0 }

    static func startDeferring() {
        for number in [SIGINT, SIGTERM] { signal(number) { Interruption.record($0) } }
    }

    /// Ends the process by the deferred signal, if there is one, so that a calling script stops too.
    static func exitIfRequested() {
        guard isRequested else { return }
        kill(getpid(), signalNumber.load(ordering: .relaxed))
        // Another thread may take the signal, and this one must not exit with another status meanwhile.
        sleep(1)
    }

    private static func record(_ number: CInt) {
        signalNumber.store(number, ordering: .relaxed)
        signal(number, SIG_DFL)
    }
}
