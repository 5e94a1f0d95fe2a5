extension Decision {
    package static let tooCostlyReason =
        "evaluating the policies for this request takes more than \(StepBudget.decisionMax) steps. Use fewer wildcards or shorter values."

    /// Builds AWS's access-denied message (iam.md section 4.1).
    ///
    /// - Parameter caller: The caller's ARN, as GetCallerIdentity reports it.
    /// - Parameter resource: The resource as the caller wrote it; nil for actions without a resource.
    /// - Parameter sessionRule: What to name as the reason instead of a Deny in a session policy.
    /// - Returns: Nil if the request is allowed.
    package func refusal(of action: Action, to caller: String, on resource: String?, sessionRule: String? = nil)
        -> String?
    {
        let reason: String
        switch self {
        case .allowed: return nil
        case .implicitlyDenied(let kind): reason = "because no \(kind.displayName) allows the \(action.name) action"
        case .explicitlyDenied(let statement) where statement.kind == .session && sessionRule != nil:
            reason = "because \(sessionRule ?? "")"
        case .explicitlyDenied(let statement):
            let article = statement.kind == .identity ? "an" : "a"
            reason =
                "with an explicit deny in \(article) \(statement.kind.displayName)"
                + (statement.policyARN.map { ": \($0)" } ?? "")
        case .tooCostly: reason = "because \(Self.tooCostlyReason)"
        }
        return "User: \(caller) is not authorized to perform: \(action.name)"
            + (resource.map { " on resource: \($0)" } ?? "") + " " + reason
    }
}

extension PolicyKind {
    fileprivate var displayName: String {
        switch self {
        case .identity: "identity-based policy"
        case .permissionsBoundary: "permissions boundary"
        case .session: "session policy"
        case .resource: "resource-based policy"
        }
    }
}
