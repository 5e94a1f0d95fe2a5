internal import CommandLine
internal import Identities

/// A right that a team or person has through a grant of their own, or through a grant to one of their roles.
package struct EffectiveGrant: Hashable {
    let right: SecretGrant.Access
    let pattern: String
    /// In seconds since 1970.
    var expiresAt: Int64?
    var requiresSecondFactor = false
    /// Nil for access without approval.
    var approvers: [AccessGrant.Grantee]?
    /// Nil for a grant to a role.
    var grantee: AccessGrant.Grantee?
    var role: String?
    var policyARN: String?
    var policyName: String?
    /// Who is admitted to the role; nil for the role that all people share.
    var signIn: GrantSet.Holder?

    var literalPrefix: [UInt8] { Array(pattern.utf8.prefix { !"*?$".utf8.contains($0) }) }

    /// Whether this right includes another right on all of its pattern, whatever their terms.
    func covers(_ other: EffectiveGrant) -> Bool {
        guard right != .admin else { return true }
        guard right >= other.right, other.right.takesPattern else { return false }
        guard pattern != other.pattern else { return true }
        guard let own = try? SecretPattern(pattern), let others = try? SecretPattern(other.pattern) else {
            return false
        }
        return own.contains(others)
    }

    /// Whether this grant allows all that the other does, for as long, and on no stricter terms.
    func includes(_ other: EffectiveGrant) -> Bool {
        (expiresAt ?? .max) >= (other.expiresAt ?? .max) && (!requiresSecondFactor || other.requiresSecondFactor)
            && (approvers.map(other.needsApproval(byOneOf:)) ?? true) && covers(other)
    }

    /// Whether the grant needs approval, and nobody but these can give it.
    func needsApproval(byOneOf allowed: [AccessGrant.Grantee]) -> Bool {
        approvers?.allSatisfy { allowed.contains(where: $0.isSame) } ?? false
    }

    package var label: String {
        let scope = "the grant of \(right.rawValue)\(right.takesPattern ? " on \(pattern)" : "")"
        guard let role else { return "\(scope) to \(grantee?.label ?? "")" }
        let members = signIn.map { "to which the \($0.kind) \(Self.text($0.name)) can sign in" }
        return "\(scope) to the role \(role) (\(members ?? "which all people with a grant have"))"
    }

    /// The command that removes the grant.
    var revokeCommand: String {
        if right == .admin, let role, let policyARN {
            return "conclave with aws iam detach-role-policy --role-name \(role) --policy-arn \(policyARN)"
        }
        let holder = grantee.map { "--\($0.kind.rawValue) \($0.name.asShellWord)" } ?? "--role \(role ?? "")"
        return "conclave access revoke \(holder) --\(right.rawValue)"
            + (right.takesPattern ? " \(pattern.asShellWord)" : "")
    }

    /// The command that ends the sign-in to the role, if the grant comes by one.
    var signInRevokeCommand: String? {
        guard let signIn, let role else { return nil }
        let option = ["team": "group", "person": "email"][signIn.kind] ?? signIn.kind
        return "conclave sign-in revoke --\(option) \(Self.text(signIn.name).asShellWord) --role \(role)"
    }

    private static func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
}

extension EffectiveGrant {
    init(_ grant: AccessGrant) {
        self.init(
            right: grant.right, pattern: grant.pattern, expiresAt: grant.expiresAt,
            requiresSecondFactor: grant.requiresSecondFactor, approvers: grant.approval?.allApprovers,
            grantee: grant.grantee)
    }
}
