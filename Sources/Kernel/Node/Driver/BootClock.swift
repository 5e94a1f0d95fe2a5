internal import Raft
internal import Telemetry

/// The clock of the core: monotonic, and going on while the machine is suspended, as leases and time-outs want it.
enum BootClock {
    static var now: Instant { Instant(nanoseconds: MonotonicClock.nanosecondsSinceBoot) }
}
