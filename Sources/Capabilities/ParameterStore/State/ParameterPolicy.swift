internal import State

/// A scheduled expiration or notification for an advanced parameter.
struct ParameterPolicy: Equatable, Sendable {
    struct Period: Equatable, Sendable {
        enum Unit: UInt8, CaseIterable {
            case hours = 1
            case days = 2

            var name: String { self == .hours ? "Hours" : "Days" }
        }

        let count: UInt32
        let unit: Unit

        var milliseconds: Int64 { Int64(count) * (unit == .hours ? 3_600_000 : 86_400_000) }
    }

    enum Rule: Equatable, Sendable {
        case expiration(Timestamp)
        case expirationNotification(before: Period)
        case noChangeNotification(after: Period)

        var typeName: String {
            switch self {
            case .expiration: "Expiration"
            case .expirationNotification: "ExpirationNotification"
            case .noChangeNotification: "NoChangeNotification"
            }
        }
    }

    static let countMax = 10

    let rule: Rule
    /// Whether the notification has been recorded in the audit trail.
    var isFinished = false

    /// The policy as the next version inherits it. A no-change notification starts over.
    var forNextVersion: ParameterPolicy {
        if case .noChangeNotification = rule { ParameterPolicy(rule: rule) } else { self }
    }
}

extension ParameterVersion {
    var expiration: Timestamp? {
        for policy in policies { if case .expiration(let time) = policy.rule { return time } }
        return nil
    }

    /// When a rule fires; nil for an expiration notification if the parameter has no expiration.
    func dueTime(of rule: ParameterPolicy.Rule) -> Timestamp? {
        switch rule {
        case .expiration(let time): time
        case .expirationNotification(let period): expiration?.adding(milliseconds: -period.milliseconds)
        case .noChangeNotification(let period): createdAt.adding(milliseconds: period.milliseconds)
        }
    }
}
