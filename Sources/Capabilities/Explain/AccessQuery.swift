/// A query whether a principal may perform an action on a resource.
package struct AccessQuery: Codable, Sendable {
    /// The ARN of a user, a role, a role session or an account's root; or a name that identifies exactly one of them.
    package var principal: String
    /// The action as policies name it, such as `secretsmanager:GetSecretValue`. The service prefix is optional.
    package var action: String
    /// An ARN, the name of a secret, or `*`.
    package var resource: String
    /// Condition values to assume for the request, by key as written in policies. They override the values that the
    /// cluster knows.
    package var context: [String: [String]]

    package init(principal: String, action: String, resource: String, context: [String: [String]] = [:]) {
        self.principal = principal
        self.action = action
        self.resource = resource
        self.context = context
    }
}

package struct AccessAnswer: Codable, Equatable, Sendable {
    package enum Decision: String, Codable, Sendable {
        case allowed
        /// No policy allows the call, or something other than a policy prevents it, such as a value that cannot be
        /// shared across accounts.
        case implicitDeny = "implicit_deny"
        /// A policy explicitly denies the call.
        case explicitDeny = "explicit_deny"
        /// The principal's account is disabled.
        case accountDisabled = "account_disabled"
    }

    /// Not an enum, so that a value from another release decodes.
    package struct Effect: RawRepresentable, Codable, Equatable, Sendable {
        package let rawValue: String

        package init(rawValue: String) { self.rawValue = rawValue }

        static let allow = Self(rawValue: "Allow")
        static let deny = Self(rawValue: "Deny")
    }

    /// A policy statement that was evaluated.
    package struct Statement: Codable, Equatable, Sendable {
        /// A readable description of the statement's location.
        package var place: String
        /// The policy's ARN, if it is a managed policy.
        package var policyArn: String?
        package var sid: String?
        package var effect: Effect
        /// Whether the statement applies to the request.
        package var applies: Bool
        /// Why the statement does not apply: the first of `action`, `resource`, `principal` and `condition` that does
        /// not match.
        package var mismatch: String?
        /// The operator and key of the condition that is not met.
        package var condition: String?
    }

    package var allowed: Bool { decision == .allowed }
    package var decision: Decision
    /// The principal, action and resource in their resolved, full form.
    package var principal: String
    package var action: String
    package var resource: String
    /// A sentence that explains the decision.
    package var reason: String
    /// The statement that decided, if any.
    package var decidedBy: Statement?
    /// Sentences on what would change the decision, closest match first.
    package var changes: [Advice] = []
    /// Additional remarks about the answer, as sentences.
    package var notes: [String] = []
    /// Condition keys that the policies use and that only a real request has.
    package var missingContext: [String] = []
    /// All evaluated statements.
    package var statements: [Statement] = []
}
