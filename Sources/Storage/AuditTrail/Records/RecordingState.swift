internal import Glibc
internal import Synchronization

/// Tracks whether a node records calls in the audit trail.
///
/// "Off" is a lease: it holds for ``leaseSeconds`` after a quorum has confirmed it. A node that is partitioned or
/// paused for longer cannot know whether auditing was switched on meanwhile, so it records calls until it finds out.
/// Switching auditing on therefore takes at most that long.
///
/// Thread-safe; only one task changes it.
package final class RecordingState: Sendable {
    /// A reading of `CLOCK_BOOTTIME`, which keeps running while the machine is suspended.
    package struct BootTime: Sendable {
        fileprivate let seconds: Int

        package static var now: BootTime {
            var time = timespec()
            clock_gettime(CLOCK_BOOTTIME, &time)
            return BootTime(seconds: time.tv_sec)
        }
    }

    /// Longer than an election takes.
    package static let leaseSeconds = 10
    private static let on = -1
    private static let unconfirmed = 0

    /// Whether the node's own setting forces auditing on, regardless of the cluster's switch.
    package let isForcedOn: Bool
    /// The ``BootTime`` in seconds at which the lease ends, or one of the two constants above.
    private let offUntilSeconds: Atomic<Int>
    private let appliedSwitchIndexValue = Atomic<UInt64>(0)

    /// Starts as on if auditing is forced on, and otherwise as off without a lease.
    package init(isForcedOn: Bool) {
        self.isForcedOn = isForcedOn
        offUntilSeconds = Atomic(isForcedOn ? Self.on : Self.unconfirmed)
    }

    package var isOn: Bool { offUntilSeconds.load(ordering: .sequentiallyConsistent) == Self.on }

    /// Whether calls must be recorded now: auditing is on, or the lease has expired.
    package var isRecordingCalls: Bool {
        let until = offUntilSeconds.load(ordering: .sequentiallyConsistent)
        return until == Self.on || BootTime.now.seconds >= until
    }

    /// The log index of the last change to the cluster's switch that this node has adopted; 0 before the first.
    package var appliedSwitchIndex: UInt64 {
        get { appliedSwitchIndexValue.load(ordering: .sequentiallyConsistent) }
        set { appliedSwitchIndexValue.store(newValue, ordering: .sequentiallyConsistent) }
    }

    package func switchOn() { offUntilSeconds.store(Self.on, ordering: .sequentiallyConsistent) }

    /// - Parameter requestTime: A time taken before the quorum was queried.
    package func switchOff(confirmedAfter requestTime: BootTime) {
        offUntilSeconds.store(requestTime.seconds + Self.leaseSeconds, ordering: .sequentiallyConsistent)
    }
}
