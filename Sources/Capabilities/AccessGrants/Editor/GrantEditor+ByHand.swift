internal import CommandLine
internal import Identities

/// The changes of ``EditPolicyGrant``, which belong to no file. Each returns whether anything has changed.
extension GrantEditor {
    /// - Parameter overwritesEdited: Whether to replace an inline policy of the grant's name that somebody has changed.
    mutating func give(_ policy: SecretGrant, to holder: PolicyHolder, overwritesEdited: Bool) throws -> Bool {
        let existing = try policies(named: policy.policyName, of: holder)
        if existing.contains(where: { policy.matches(document: $0.document) }) { return false }
        guard existing.allSatisfy({ overwritesEdited && $0.source.arn == nil }) else {
            throw CommandFailure(
                "Somebody has changed the policy \(policy.policyName), so nothing was granted. Remove that policy, "
                    + "and grant again.")
        }
        require("Put", on: holder)
        try add(policy, to: holder)
        return true
    }

    /// - Parameter deletesUnusedPolicy: Whether to delete a grant's managed policy once nobody else has it.
    mutating func replacePolicy(
        named name: String, with new: SecretGrant?, on holder: PolicyHolder, deletesUnusedPolicy: Bool
    ) throws -> Bool {
        let existing = try policies(named: name, of: holder)
        guard !existing.isEmpty else {
            if new == nil { return false }
            throw CommandFailure(
                "The grant has changed or ended meanwhile. List the grants again, and repeat the edit.")
        }
        guard new?.policyName != name else { return false }
        let isOwnPolicy = name.hasPrefix("conclave-") && existing.contains { $0.source.arn == arn("policy/\(name)") }
        try removePolicy(named: name, from: holder, deletesUnused: deletesUnusedPolicy && isOwnPolicy)
        if let new, try !give(new, to: holder, overwritesEdited: false) {
            throw CommandFailure("\(holder.name) has that grant already. Revoke this one instead.")
        }
        return true
    }
}
