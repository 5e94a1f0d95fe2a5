internal import AuditTrail
internal import Logging
internal import Processes
internal import Raft
internal import State

/// Verifies a node's own files in the background, as `conclave audit verify` does: at startup and then once a day.
struct DamageMonitor: Sendable {
    private static let interval = Swift.Duration.seconds(86_400)
    /// After each step, the check sleeps for this multiple of the step's duration.
    private static let sleepFactor = 9

    let trail: Trail
    let node: NodeID
    let store: StateStore
    let logger: Logger

    func run() async {
        var endedAt = ContinuousClock.now
        var lastDuration = Swift.Duration.zero
        repeat {
            // Recheck known damage soon, since an operator may fix it by hand.
            let pause = trail.damage.isKnown ? min(max(.seconds(5), lastDuration * 10), Self.interval) : Self.interval
            guard trail.isInUse, trail.damage.isCheckWanted || .now - endedAt > pause else { continue }
            let start = ContinuousClock.now
            let isAwaited = trail.damage.isKnown && trail.damage.isCheckWanted
            trail.damage.beginCheck()
            do {
                trail.damage.endCheck(foundDamage: try await findsDamage(isThrottled: !isAwaited))
            } catch {
                if Task.isCancelled { return }
                if !trail.damage.isKnown {
                    logger.warning("the audit trail cannot be read", metadata: ["error": "\(error)"])
                }
                trail.reportDamage()
            }
            endedAt = .now
            lastDuration = .now - start
        } while (try? await Task.sleep(for: .seconds(1))) != nil
    }

    /// - Parameter isThrottled: Whether to sleep between verification steps. False if an operator is waiting for the
    ///   damage warning to clear, such as after a repair.
    private func findsDamage(isThrottled: Bool) async throws -> Bool {
        var check = Verification(against: try store.auditAnchor(of: node).head)
        while true {
            let start = ContinuousClock.now
            check = try await runBlocking { [check] in try trail.verify(check) }
            if check.isDone { break }
            if isThrottled { try await Task.sleep(for: (.now - start) * Self.sleepFactor) }
        }
        return try !check.findings.isEmpty || !check.unresolvedLosses(store.auditAnchor(of: node).losses).isEmpty
    }
}
