internal import AuditTrail
internal import Logging
internal import Processes
internal import Raft
internal import State

/// Verifies the files of a node's own audit trail in the background, as `conclave audit verify` does: at startup and
/// then once a day.
struct DamageMonitor: Sendable {
    private static let checkInterval = Swift.Duration.seconds(86_400)
    /// After each step, the check sleeps for this multiple of the step's duration.
    private static let sleepFactor = 9

    let trail: Trail
    let node: NodeID
    let store: StateStore
    let logger: Logger

    func run() async {
        var lastCheckEndedAt = ContinuousClock.now
        var lastDuration = Swift.Duration.zero
        repeat {
            // Recheck known damage soon, since an operator may fix it by hand.
            let checkDelay =
                trail.damage.isKnown ? min(max(.seconds(5), lastDuration * 10), Self.checkInterval) : Self.checkInterval
            guard trail.isInUse, trail.damage.isCheckDue || .now - lastCheckEndedAt > checkDelay else { continue }
            let start = ContinuousClock.now
            let isOperatorWaiting = trail.damage.isKnown && trail.damage.isCheckDue
            trail.damage.beginCheck()
            do {
                trail.damage.endCheck(foundDamage: try await checkForDamage(isThrottled: !isOperatorWaiting))
            } catch {
                if Task.isCancelled { return }
                if !trail.damage.isKnown {
                    logger.warning("the audit trail cannot be read", metadata: ["error": "\(error)"])
                }
                trail.reportDamage()
            }
            lastCheckEndedAt = .now
            lastDuration = .now - start
        } while (try? await Task.sleep(for: .seconds(1))) != nil
    }

    /// - Parameter isThrottled: Whether to sleep between verification steps. False if an operator is waiting for the
    ///   damage warning to clear, such as after a repair.
    private func checkForDamage(isThrottled: Bool) async throws -> Bool {
        var verification = Verification(against: try store.auditAnchor(of: node).head)
        while true {
            let start = ContinuousClock.now
            verification = try await runBlocking { [verification] in try trail.verify(verification) }
            if verification.isDone { break }
            if isThrottled { try await Task.sleep(for: (.now - start) * Self.sleepFactor) }
        }
        // Besides damaged files, count records that the anchor (the chain head stored through Raft) covered but that
        // the node no longer had at startup, unless an operator has accepted their loss.
        return try !verification.findings.isEmpty
            || !verification.unresolvedLosses(store.auditAnchor(of: node).losses).isEmpty
    }
}
