internal import AuditRecords
internal import AuditTrail
internal import Synchronization

/// Verifies copies in the background, because they are all that remains of a removed node's trail.
extension TrailCopier {
    private static let firstCheckDelay = Swift.Duration.seconds(3_600)
    private static let checkInterval = Swift.Duration.seconds(86_400)
    /// After each step, the daily check sleeps for this multiple of the step's duration.
    private static let sleepFactor = 9

    /// Schedules an immediate check of this node's copy of the chain.
    func scheduleCheck(_ chain: ChainID) {
        if copies[chain] != nil { state.withLock { _ = $0.pendingChecks.insert(chain) } }
    }

    /// Runs one verification step. The last step raises or clears the finding `audit-copy-damaged`.
    func verify(_ copy: TrailCopy, _ verification: Verification) async throws -> Verification {
        let result = try await copyReadLimiter.run {
            do { return try copy.verify(verification) } catch {
                // A file that cannot be read is as useless as a damaged one.
                self.state.withLock { _ = $0.damagedCopies.insert(copy.chain) }
                throw error
            }
        }
        if result.isDone {
            state.withLock {
                if result.findings.isEmpty {
                    $0.damagedCopies.remove(copy.chain)
                } else {
                    $0.damagedCopies.insert(copy.chain)
                }
            }
        }
        return result
    }

    func watchForDamage() async {
        var nextFullCheckAt = ContinuousClock.now + Self.firstCheckDelay
        var recheckAt = ContinuousClock.now
        while (try? await Task.sleep(for: .seconds(1))) != nil {
            let start = ContinuousClock.now
            // Recheck damaged copies: an operator may have fixed the file, or retention may have deleted it.
            let urgentChains = state.withLock {
                exchange(&$0.pendingChecks, with: []).union(start > recheckAt ? $0.damagedCopies : [])
            }
            for copy in copies.all where start > nextFullCheckAt || urgentChains.contains(copy.chain) {
                // Errors are ignored here: a hung disk is reported as audit-copy-failing.
                try? await checkCopy(copy, isThrottled: !urgentChains.contains(copy.chain))
            }
            if start > nextFullCheckAt { nextFullCheckAt = .now + Self.checkInterval }
            if !urgentChains.isEmpty { recheckAt = .now + max(.seconds(5), (.now - start) * Self.sleepFactor) }
        }
    }

    private func checkCopy(_ copy: TrailCopy, isThrottled: Bool) async throws {
        var verification = Verification(against: copy.chain.branch == nil ? try anchor(of: copy.chain.node) : .empty)
        while !verification.isDone {
            let start = ContinuousClock.now
            verification = try await verify(copy, verification)
            try await Task.sleep(for: isThrottled ? (.now - start) * Self.sleepFactor : .zero)
        }
    }
}
