internal import AuditRecords
internal import AuditTrail
internal import Synchronization

/// Verifies copies in the background, because they are all that remains of a removed node's trail.
extension TrailCopier {
    private static let initialDelay = Swift.Duration.seconds(3_600)
    private static let interval = Swift.Duration.seconds(86_400)
    /// After each step, the daily check sleeps for this multiple of the step's duration.
    private static let sleepFactor = 9

    /// Schedules an immediate check of this node's copy of the chain.
    func scheduleCheck(_ chain: ChainID) {
        if copies[chain] != nil { state.withLock { _ = $0.pendingChecks.insert(chain) } }
    }

    /// Runs one verification step. The last step raises or clears the finding `audit-copy-damaged`.
    func verify(_ copy: TrailCopy, _ verification: Verification) async throws -> Verification {
        let check = try await readingDisk.run {
            do { return try copy.verify(verification) } catch {
                // A file that cannot be read is as useless as a damaged one.
                self.state.withLock { _ = $0.damaged.insert(copy.chain) }
                throw error
            }
        }
        if check.isDone {
            state.withLock {
                if check.findings.isEmpty { $0.damaged.remove(copy.chain) } else { $0.damaged.insert(copy.chain) }
            }
        }
        return check
    }

    func watchForDamage() async {
        var dueAt = ContinuousClock.now + Self.initialDelay
        var recheckAt = ContinuousClock.now
        while (try? await Task.sleep(for: .seconds(1))) != nil {
            let start = ContinuousClock.now
            // Recheck damaged copies: an operator may have fixed the file, or retention may have deleted it.
            let urgent = state.withLock {
                exchange(&$0.pendingChecks, with: []).union(start > recheckAt ? $0.damaged : [])
            }
            for copy in copies.all where start > dueAt || urgent.contains(copy.chain) {
                // Errors are ignored here: a hung disk is reported as audit-copy-failing.
                try? await check(copy, isThrottled: !urgent.contains(copy.chain))
            }
            if start > dueAt { dueAt = .now + Self.interval }
            if !urgent.isEmpty { recheckAt = .now + max(.seconds(5), (.now - start) * Self.sleepFactor) }
        }
    }

    private func check(_ copy: TrailCopy, isThrottled: Bool) async throws {
        var check = Verification(against: copy.chain.branch == nil ? try anchor(of: copy.chain.node) : .empty)
        while !check.isDone {
            let start = ContinuousClock.now
            check = try await verify(copy, check)
            try await Task.sleep(for: isThrottled ? (.now - start) * Self.sleepFactor : .zero)
        }
    }
}
