internal import NIOCore

/// Ends the calls that wait on an unhealthy server within three seconds (`spec/clients.md` section 3).
extension HTTPConnectionHandler {
    /// A call is interrupted at the first tick after this wait, and answered at the next. Ticks are half a second apart.
    private static let waitNanosecondsMax: UInt64 = 1_900_000_000

    /// Call it at each tick while the responder is unhealthy.
    func endOverdueCalls(at now: UInt64) {
        while let first = slots.first, first.isInterrupted, let response = responder.response(toOverdue: first.call) {
            reserveForAbandonedCall()
            deliver(.now(response), to: firstSlotNumber)
        }
        var overdueCalls: [(any ResponseOwner)?] = []
        for index in slots.indices
        where slots[index].response == nil && now >= slots[index].handledAt + Self.waitNanosecondsMax {
            slots[index].isInterrupted = true
            overdueCalls.append(slots[index].call)
        }
        guard !overdueCalls.isEmpty else { return }
        // An interrupted call may be answered at once, which changes `slots`.
        client.interruptWaits()
        for call in overdueCalls { responder.interrupt(call) }
    }
}
