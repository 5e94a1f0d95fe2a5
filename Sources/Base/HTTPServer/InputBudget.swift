internal import Synchronization

/// Limits the memory that all of a server's connections may hold for incomplete requests. Thread-safe.
///
/// A signature covers the body, so the caller is unknown until the last byte, and neither an address nor an access key
/// ID proves anything. A full budget therefore evicts the oldest requests: clients that hold memory by stalling lose it
/// to clients that finish. Requests that arrive in a single read do not use the budget.
///
/// Unsent responses to clients without credentials have a budget of this kind too.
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

    private struct Allocation {
        var byteCount: Int
        /// Increases with start time, so the lowest is the oldest.
        var sequenceNumber: UInt64
        /// Nil if the allocation cannot be evicted.
        var evict: (@Sendable () -> Void)?
    }

    private struct State {
        var allocations: [ObjectIdentifier: Allocation] = [:]
        var usedByteCount = 0
        var lastSequenceNumber: UInt64 = 0

        mutating func nextSequenceNumber() -> UInt64 {
            lastSequenceNumber += 1
            return lastSequenceNumber
        }

        /// Frees at least `byteCount` bytes by evicting the oldest allocations. Evicts none if that would not free
        /// enough.
        ///
        /// - Returns: The eviction callbacks to call, or nil if not enough memory can be freed.
        mutating func evict(_ byteCount: Int, before cutoff: UInt64) -> [@Sendable () -> Void]? {
            var victims = [ObjectIdentifier]()
            var freedByteCount = 0
            for (id, allocation) in allocations.filter({ $0.value.sequenceNumber < cutoff && $0.value.evict != nil })
                .sorted(
                    by: { $0.value.sequenceNumber < $1.value.sequenceNumber })
            {
                guard freedByteCount < byteCount else { break }
                victims.append(id)
                freedByteCount += allocation.byteCount
            }
            guard freedByteCount >= byteCount else { return nil }
            usedByteCount -= freedByteCount
            return victims.compactMap { allocations.removeValue(forKey: $0)?.evict }
        }
    }

    private let byteCountMax: Int
    private let state = Mutex(State())

    init(byteCountMax: Int) { self.byteCountMax = byteCountMax }

    var usedByteCount: Int { state.withLock { $0.usedByteCount } }

    /// The part of the budget that one buffer holds. Use from one thread at a time.
    final class Share {
        /// Called on any thread after the share is evicted; the owner must then free its memory. If nil, the share
        /// cannot be evicted.
        var onEviction: (@Sendable () -> Void)?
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

        var isEvicted: Bool { isHolding && budget.state.withLock { $0.allocations[id] == nil } }

        /// - Returns: False, leaving the share unchanged, if there is no room or the share was evicted.
        func resize(to byteCount: Int) -> Bool {
            let evictionHandlers = budget.state.withLock { state -> [@Sendable () -> Void]? in
                let oldAllocation = state.allocations[id]
                guard oldAllocation != nil || !isHolding else { return nil }
                let sequenceNumber = oldAllocation?.sequenceNumber ?? state.nextSequenceNumber()
                let growth = byteCount - (oldAllocation?.byteCount ?? 0)
                let shortfall = growth - (budget.byteCountMax - state.usedByteCount)
                var evictionHandlers: [@Sendable () -> Void] = []
                if shortfall > 0 {
                    guard priority != .low,
                        let victims = state.evict(shortfall, before: priority == .high ? .max : sequenceNumber)
                    else { return nil }
                    evictionHandlers = victims
                }
                state.usedByteCount += growth
                state.allocations[id] = Allocation(
                    byteCount: byteCount, sequenceNumber: sequenceNumber, evict: onEviction)
                return evictionHandlers
            }
            guard let evictionHandlers else { return false }
            isHolding = true
            for notify in evictionHandlers { notify() }
            return true
        }

        /// Resets the share's age when its memory is reused for the next request.
        func resetAge() {
            budget.state.withLock { state in
                let sequenceNumber = state.nextSequenceNumber()
                state.allocations[id]?.sequenceNumber = sequenceNumber
            }
        }

        /// Protects the share from eviction from now on.
        ///
        /// - Returns: False if it was already evicted.
        func pin() -> Bool {
            budget.state.withLock { state in
                state.allocations[id]?.evict = nil
                return state.allocations[id] != nil
            }
        }

        func release() {
            guard isHolding else { return }
            isHolding = false
            budget.state.withLock { state in
                let allocation = state.allocations.removeValue(forKey: id)
                state.usedByteCount -= allocation?.byteCount ?? 0
            }
        }
    }
}
