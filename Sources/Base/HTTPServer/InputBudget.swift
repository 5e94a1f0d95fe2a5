internal import Synchronization

/// Limits the memory that all of a server's connections may hold for incomplete requests. Thread-safe.
///
/// A signature covers the body, so the caller is unknown until the last byte, and neither an address nor an access key
/// ID proves anything. A full budget therefore evicts the oldest requests: clients that hold memory by stalling lose it
/// to clients that finish. Requests that arrive in a single read do not use the budget.
final class InputBudget: Sendable {
    /// What a request may do when the budget is full.
    enum Priority {
        /// Never evicts other requests.
        case low
        /// Evicts requests that started earlier.
        case normal
        /// Evicts any evictable request.
        case high
    }

    private struct Holder {
        var byteCount: Int
        /// Increases with start time, so the lowest is the oldest.
        var sequenceNumber: UInt64
        /// Nil if the holder cannot be evicted.
        var evict: (@Sendable () -> Void)?
    }

    private struct State {
        var holders: [ObjectIdentifier: Holder] = [:]
        var used = 0
        var lastSequenceNumber: UInt64 = 0

        mutating func nextSequenceNumber() -> UInt64 {
            lastSequenceNumber += 1
            return lastSequenceNumber
        }

        /// Frees at least `byteCount` bytes by evicting the oldest holders, or else evicts none.
        ///
        /// - Returns: The eviction callbacks to call, or nil if not enough memory can be freed.
        mutating func evict(_ byteCount: Int, before cutoff: UInt64) -> [@Sendable () -> Void]? {
            var victims = [ObjectIdentifier]()
            var freed = 0
            for (id, holder) in holders.filter({ $0.value.sequenceNumber < cutoff && $0.value.evict != nil }).sorted(
                by: { $0.value.sequenceNumber < $1.value.sequenceNumber })
            {
                guard freed < byteCount else { break }
                victims.append(id)
                freed += holder.byteCount
            }
            guard freed >= byteCount else { return nil }
            used -= freed
            return victims.compactMap { holders.removeValue(forKey: $0)?.evict }
        }
    }

    private let byteCountMax: Int
    private let state = Mutex(State())

    init(byteCountMax: Int) { self.byteCountMax = byteCountMax }

    var usedByteCount: Int { state.withLock { $0.used } }

    /// The part of the budget that one buffer holds. Use from one thread at a time.
    final class Share {
        /// Called on any thread after the share is evicted; the owner must then free its memory. If nil, the share
        /// cannot be evicted.
        var whenEvicted: (@Sendable () -> Void)?
        private let budget: InputBudget
        private let priority: Priority
        /// Whether this share has acquired memory and not released it. Stays true after an eviction.
        private var isHolding = false

        init(of budget: InputBudget, priority: Priority = .normal) {
            self.budget = budget
            self.priority = priority
        }

        deinit { release() }

        private var id: ObjectIdentifier { ObjectIdentifier(self) }

        var isEvicted: Bool { isHolding && budget.state.withLock { $0.holders[id] == nil } }

        /// - Returns: False, leaving the share unchanged, if there is no room or the share was evicted.
        func resize(to byteCount: Int) -> Bool {
            let evicted = budget.state.withLock { state -> [@Sendable () -> Void]? in
                let old = state.holders[id]
                guard old != nil || !isHolding else { return nil }
                let order = old?.sequenceNumber ?? state.nextSequenceNumber()
                let growth = byteCount - (old?.byteCount ?? 0)
                let shortfall = growth - (budget.byteCountMax - state.used)
                var evicted: [@Sendable () -> Void] = []
                if shortfall > 0 {
                    guard priority != .low,
                        let victims = state.evict(shortfall, before: priority == .high ? .max : order)
                    else { return nil }
                    evicted = victims
                }
                state.used += growth
                state.holders[id] = Holder(byteCount: byteCount, sequenceNumber: order, evict: whenEvicted)
                return evicted
            }
            guard let evicted else { return false }
            isHolding = true
            for notify in evicted { notify() }
            return true
        }

        /// Resets the share's age when its memory is reused for the next request.
        func renew() {
            budget.state.withLock { state in
                let order = state.nextSequenceNumber()
                state.holders[id]?.sequenceNumber = order
            }
        }

        /// Protects the share from eviction from now on.
        ///
        /// - Returns: False if it was already evicted.
        func pin() -> Bool {
            budget.state.withLock { state in
                state.holders[id]?.evict = nil
                return state.holders[id] != nil
            }
        }

        func release() {
            guard isHolding else { return }
            isHolding = false
            budget.state.withLock { state in
                let holder = state.holders.removeValue(forKey: id)
                state.used -= holder?.byteCount ?? 0
            }
        }
    }
}
