extension Policy {
    /// Whether the policy has a Deny statement.
    package var hasDeny: Bool { statements.contains { !$0.isAllow } }

    /// The policy's Allow statements only. Never use this to authorize a real request.
    package var withoutDenies: Policy { Policy(statements.filter(\.isAllow), for: use) }
}

/// A condition that must hold for a Deny to apply.
package struct DenyCondition: Hashable, Sendable {
    /// The statement's `Sid` in quotes, or its number.
    package let statementLabel: String
    /// The operator and key, as written in the policy.
    package let text: String
    /// The key that the condition tests. A request that lacks it does not meet the condition.
    package let key: ConditionKey
    /// False if no value of the key can meet the condition either: the condition's values are unparsable, or it applies
    /// a single-value operator to a list.
    package let isSatisfiable: Bool
}

extension Policy {
    /// Whether a trust policy may allow tokens from the issuer that the condition key refers to.
    package func mayAllowIssuer(of key: ConditionKey) -> Bool {
        statements.contains { statement in
            guard statement.isAllow, let principals = statement.principals else { return false }
            return principals.isInverted
                || principals.entries.contains { principal in
                    guard case .federated(let name) = principal else { return principal == .everyone }
                    return name == "*" || Issuer(provider: name)?.claim(referencedBy: key) != nil
                }
        }
    }

    package var denyConditions: [DenyCondition] {
        zip(1..., statements).filter { !$0.1.isAllow }.flatMap { number, statement in
            statement.conditions.filter(\.requiresKey).map { condition in
                let isNull = if case .mustBeAbsent = condition.values { true } else { false }
                let isList = [.known(.tagKeys), .known(.transitiveTagKeys)].contains(condition.key)
                return DenyCondition(
                    statementLabel: statement.sid.map { "'\($0)'" } ?? "\(number)", text: condition.text,
                    key: condition.key,
                    isSatisfiable: condition.values != .unparsable
                        && (isNull || !isList || condition.conditionOperator.quantifier != .single))
            }
        }
    }
}
