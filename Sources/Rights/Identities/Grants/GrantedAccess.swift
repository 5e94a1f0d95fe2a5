/// What one grant gives, in a form that can be compared with another grant. Its JSON is stored in a
/// ``GrantRevocation``.
package struct GrantedAccess: Codable, Equatable, Sendable {
    /// The CI jobs that a repository's role admits.
    package struct Jobs: Codable, Equatable, Sendable {
        /// A ``Policies/Issuer/name``.
        let issuer: String
        let repository: String
        /// Nil for every branch.
        let branch: String?
        /// Nil for every environment.
        let environment: String?

        package init(issuer: String, repository: String, branch: String?, environment: String?) {
            self.issuer = issuer
            self.repository = repository
            self.branch = branch
            self.environment = environment
        }

        /// Whether some job belongs to both. GitHub ignores the case of an environment's name.
        package func overlaps(_ other: Jobs) -> Bool {
            func canAgree(_ left: String?, _ right: String?) -> Bool { left == nil || right == nil || left == right }
            return issuer == other.issuer && repository == other.repository && canAgree(branch, other.branch)
                && canAgree(environment?.asciiLowercased, other.environment?.asciiLowercased)
        }
    }

    package let right: SecretGrant.Access
    /// A ``SecretPattern/text``; nil for all secrets and parameters.
    package let pattern: String?
    package var terms = GrantTerms()
    /// Set for a repository's role whose trust policy has not been edited.
    package var jobs: Jobs?

    package init(right: SecretGrant.Access, pattern: String?) {
        self.right = right
        self.pattern = right.takesPattern ? pattern : nil
    }

    package init(_ grant: AccessGrant) {
        self.init(right: grant.right, pattern: grant.pattern)
        terms = GrantTerms(requiresSecondFactor: grant.requiresSecondFactor, approval: grant.approval)
    }

    /// Whether this grant gives everything that the other does, on terms that are no stricter.
    func includes(_ other: Self) -> Bool {
        includesScope(of: other) && terms.includes(other.terms) && (other.jobs == nil || jobs == other.jobs)
    }

    /// Whether this grant's right and pattern include the other's, whatever their terms.
    package func includesScope(of other: Self) -> Bool { includes(other.right) && includesNames(of: other) }

    /// Whether this grant gives some of what `revoked` gave, and none of the `remaining` grants gives that part.
    package func restores(_ revoked: Self, beyond remaining: @autoclosure () -> [Self]) -> Bool {
        guard let sharedRight = includes(revoked.right) ? revoked.right : revoked.includes(right) ? right : nil,
            overlapsNames(of: revoked)
        else { return false }
        let sharedTerms = terms.intersection(revoked.terms)
        return !remaining().contains {
            $0.includes(sharedRight) && ($0.includesNames(of: self) || $0.includesNames(of: revoked))
                && $0.terms.includes(sharedTerms)
        }
    }

    private func includes(_ other: SecretGrant.Access) -> Bool {
        right == .admin || right == other || right == .write && other == .read
    }

    private func includesNames(of other: Self) -> Bool {
        guard let pattern, pattern != other.pattern else { return true }
        guard let own = try? SecretPattern(pattern), let others = other.pattern.flatMap({ try? SecretPattern($0) })
        else { return false }
        return own.contains(others)
    }

    private func overlapsNames(of other: Self) -> Bool {
        guard let pattern, let others = other.pattern else { return true }
        return (try? SecretPattern(pattern))?.matches(others) ?? true
    }
}
