extension Policy {
    /// Whether it has a statement whose effect is Deny.
    package var hasDeny: Bool { statements.contains { !$0.isAllow } }

    /// Its Allow statements alone. Not for deciding a real request.
    package var withoutDenies: Policy { Policy(statements.filter(\.isAllow), for: use) }
}

/// A condition without which a Deny does not apply.
package struct DenyCondition: Hashable, Sendable {
    /// The statement's `Sid` in quotes, or its number.
    package let statement: String
    /// Operator and key, as the policy has them.
    package let text: String
    /// A request without this key does not meet the condition.
    package let key: ConditionKey
    /// False if no value of the key can meet it either: its own values are unreadable, or it compares a list like a single value.
    package let isSatisfiable: Bool
}

extension Policy {
    /// Whether a trust policy may admit tokens of the issuer that a key asks about.
    package func admitsIssuer(of key: ConditionKey) -> Bool {
        statements.contains { statement in
            guard statement.isAllow, let principals = statement.principals else { return false }
            return principals.isInverted
                || principals.entries.contains { principal in
                    guard case .federated(let name) = principal else { return principal == .everyone }
                    return name == "*" || Issuer(provider: name)?.claim(askedBy: key) != nil
                }
        }
    }

    package var denyConditions: [DenyCondition] {
        zip(1..., statements).filter { !$0.1.isAllow }.flatMap { number, statement in
            statement.conditions.filter(\.requiresKey).map { condition in
                let isNull = if case .absence = condition.values { true } else { false }
                let isList = [.known(.tagKeys), .known(.transitiveTagKeys)].contains(condition.key)
                return DenyCondition(
                    statement: statement.sid.map { "'\($0)'" } ?? "\(number)", text: condition.text, key: condition.key,
                    isSatisfiable: condition.values != .unreadable && (isNull || !isList || condition.comparison.quantifier != .one))
            }
        }
    }
}
