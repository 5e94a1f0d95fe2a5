internal import Access
package import State
internal import Synchronization

/// Remembers who got ThrottlingException from this node, so that lasting throttling becomes a finding. Safe from any thread.
package final class ThrottledCallers: Sendable {
    package struct Caller: Sendable {
        package let account: AccountID
        /// An ARN: that of the role for its sessions. For a person who signed in, the name.
        package let name: String
        /// Of the latest throttled call.
        package fileprivate(set) var action: String
        package fileprivate(set) var count = 0
        fileprivate let first: ContinuousClock.Instant
        fileprivate var last: ContinuousClock.Instant
    }

    /// Throttling lasts if it goes on for this long, and has ended after a pause of this length.
    private static let period = Swift.Duration.seconds(10)
    private static let countMax = 4_096

    private let callers = Mutex<[Share: Caller]>([:])

    func note(_ principal: Principal, action: String, partition: String, at now: ContinuousClock.Instant = .now) {
        guard principal.kind != .anonymous, let account = AccountID(principal.account) else { return }
        let share = Share(of: principal)
        callers.withLock { callers in
            if let known = callers[share], now - known.last > Self.period { callers[share] = nil }
            guard callers[share] != nil || callers.count < Self.countMax else { return }
            var caller =
                callers[share] ?? Caller(account: account, name: Self.name(of: principal, partition), action: action, first: now, last: now)
            (caller.action, caller.count, caller.last) = (action, caller.count + 1, now)
            callers[share] = caller
        }
    }

    /// Those whose throttling lasts, the most throttled first.
    package func lasting(at now: ContinuousClock.Instant = .now) -> [Caller] {
        callers.withLock { callers in
            callers = callers.filter { now - $0.value.last <= Self.period }
            return callers.values.filter { $0.last - $0.first >= Self.period }.sorted { $0.count > $1.count }
        }
    }

    private static func name(of principal: Principal, _ partition: String) -> String {
        if let person = principal.session?.signIn?.person { return person }
        guard case .role(_, let role)? = principal.session?.source else { return principal.arn }
        return "arn:\(partition):iam::\(principal.account):role/\(role)"
    }
}
