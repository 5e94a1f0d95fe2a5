/// The reason why a mutation is allowed while a disk is low on space: it can revoke access. Each kind has its own
/// allowance (``ReserveAllowance``), so that a flood of policy changes cannot keep a leaked key alive. The raw value
/// appears in the node's log.
package enum Revocation: String, Hashable, Sendable {
    /// Revokes an access key, an account, or the use of an encryption key. These cannot be restored while a disk is
    /// low, so the revocation cannot be repeated.
    case credential
    /// Changes a policy, a membership or a tag. The change alone does not show whether it reduces anyone's access.
    case policy
    /// Changes of identities or policies from a paired cluster, which may include revocations.
    case fromPairedCluster = "fromRegion"
    /// Keeps the link to a paired cluster alive. It overwrites a row and leaves no audit record, so it needs no
    /// allowance.
    case pairedLink
}
