internal import Access
internal import HTTPServer
package import State
internal import Synchronization

/// Tracks the callers that this node has answered with ThrottlingException, so that persistent throttling is reported
/// as a finding. Thread-safe.
package final class ThrottledCallers: Sendable {
    package struct Caller: Sendable {
        package let account: AccountID
        /// The caller's ARN; for a role session, the role's ARN; for a signed-in person, the person's name.
        package let name: String
        /// The action of the most recently throttled call.
        package fileprivate(set) var action: String
        package fileprivate(set) var throttledCount = 0
        fileprivate let firstThrottledAt: ContinuousClock.Instant
        fileprivate var lastThrottledAt: ContinuousClock.Instant
    }

    /// Throttling counts as persistent after this long, and as ended after a gap of this length.
    private static let persistenceThreshold = Swift.Duration.seconds(10)
    private static let countMax = 4_096

    private let callers = Mutex<[CallerShare: Caller]>([:])

    func record(_ principal: Principal, action: String, partition: String, at now: ContinuousClock.Instant = .now) {
        guard principal.kind != .anonymous, let account = AccountID(principal.account) else { return }
        let share = CallerShare(of: principal)
        callers.withLock { callers in
            if let previous = callers[share], now - previous.lastThrottledAt > Self.persistenceThreshold {
                callers[share] = nil
            }
            guard callers[share] != nil || callers.count < Self.countMax else { return }
            var caller =
                callers[share]
                ?? Caller(
                    account: account, name: Self.name(of: principal, partition), action: action, firstThrottledAt: now,
                    lastThrottledAt: now)
            caller.action = action
            caller.throttledCount += 1
            caller.lastThrottledAt = now
            callers[share] = caller
        }
    }

    /// Returns the persistently throttled callers, the most throttled first.
    package func persistentlyThrottled(at now: ContinuousClock.Instant = .now) -> [Caller] {
        callers.withLock { callers in
            callers = callers.filter { now - $0.value.lastThrottledAt <= Self.persistenceThreshold }
            return callers.values.filter { $0.lastThrottledAt - $0.firstThrottledAt >= Self.persistenceThreshold }
                .sorted {
                    $0.throttledCount > $1.throttledCount
                }
        }
    }

    private static func name(of principal: Principal, _ partition: String) -> String {
        if let person = principal.session?.signIn?.personName { return person }
        guard case .role(_, let role)? = principal.session?.source else { return principal.arn }
        return "arn:\(partition):iam::\(principal.account):role/\(role)"
    }
}
