/// The role that a policy plays in an evaluation.
package enum PolicyKind: Sendable {
    /// Attached to the caller: a user and its groups, or a role.
    case identity
    case permissionsBoundary
    case session
    /// Attached to the request's resource.
    case resource
}

/// The result of authorizing a request, and the reason for it (iam.md section 4).
package enum Decision: Hashable, Sendable {
    case allowed(by: Grant)
    /// No Deny applies, but a policy of this kind would have to allow the request.
    case implicitlyDenied(lacking: PolicyKind)
    case explicitlyDenied(by: StatementReference)
    /// Denied because evaluation takes more than ``StepBudget/decisionMax`` steps. As with an explicit deny, no grant
    /// can override it.
    case tooCostly

    package enum Grant: Hashable, Sendable {
        /// The allowing statement. For cross-account access, this is the one in the caller's account.
        case statement(StatementReference)
        /// The caller is the root of the account, and no policy had to allow it.
        case root
        /// The action requires no permission.
        case noPermissionRequired
    }

    /// Whether a Deny applies, or may apply among the statements that were not evaluated.
    package var isForbidden: Bool {
        switch self {
        case .explicitlyDenied, .tooCostly: true
        case .allowed, .implicitlyDenied: false
        }
    }

    /// Order: allowed, implicitly denied, denied.
    package func isStricter(than other: Decision) -> Bool {
        other.isAllowed && !isAllowed || isForbidden && !other.isForbidden
    }

    package var isAllowed: Bool {
        switch self {
        case .allowed: true
        case .implicitlyDenied, .explicitlyDenied, .tooCostly: false
        }
    }
}

/// Identifies a statement and the policy that contains it.
package struct StatementReference: Hashable, Sendable {
    package let kind: PolicyKind
    package let position: StatementPosition
    package let sid: String?
    /// The ARN of the managed policy that contains the statement, if any.
    package let policyARN: String?

    init(_ kind: PolicyKind, _ position: StatementPosition, in policies: [Policy]) {
        self.kind = kind
        self.position = position
        sid = policies[position.policyIndex].statements[position.statementIndex].sid
        policyARN = policies[position.policyIndex].arn
    }
}

/// The 0-based index of a policy in its set, and of a statement in that policy.
package struct StatementPosition: Hashable, Sendable {
    package let policyIndex: Int
    package let statementIndex: Int
}
