package import AuditRecords
package import AuditTrail
package import State

/// An ``AuditAction`` with the text that docs/reference/audit-actions.md shows for it.
package protocol DocumentedAuditAction: AuditAction {
    /// The heading under which the page lists these actions.
    static var topic: String { get }
    /// What a record with this action means, in full sentences.
    var summary: String { get }
}

extension KernelAuditAction: DocumentedAuditAction {
    package static let topic = "The cluster"

    package var summary: String {
        switch self {
        case .createJoinToken: "An operator created a join token."
        case .revokeJoinToken: "An operator revoked a join token."
        case .removeNode: "An operator removed a node."
        case .transferLeadership: "An operator moved the leadership."
        case .rotateClusterKeys: "An operator started a rotation of the cluster's keys."
        case .beginAuthorityRotation: "An operator started a rotation of the certificate authority."
        case .finishAuthorityRotation: "An operator finished a rotation of the certificate authority."
        case .holdUpgrade: "An operator held an upgrade."
        case .activateUpgrade: "An operator released a held upgrade."
        case .saveSnapshot: "An operator saved a snapshot."
        case .repairStates: "An operator had differing states replaced by that of one node."
        case .compactState: "An operator compacted a node's state file."
        case .setClusterAccount: "An operator set the cluster's account."
        case .unsetClusterAccount: "An operator unset the cluster's account."
        case .nodeJoined: "A node joined."
        case .nodeUpdated: "A node's entry changed, such as its address or version."
        case .nodeKeyChanged: "A node's own keys changed."
        case .clusterRestored: "The cluster was restored from a backup."
        case .clusterRecovered: "The cluster was recovered from one node."
        case .clusterReverted:
            "The cluster has found that it started from older disks or a lagging node, or is a clone."
        case .successionDeclared: "An operator made this cluster the successor of its original."
        case .successionRefused: "A paired region refused this cluster as a successor, so it is a copy again."
        case .clusterSuperseded:
            "A paired region or a recovered cluster reported this cluster's successor, so it refuses clients."
        case .stateRepaired: "The node replaced its damaged state with another node's."
        case .newKeysInUse: "The cluster began to use its new keys."
        case .sessionKeyReplaced: "The key that protects sessions was replaced."
        case .oldKeysDestroyed: "The cluster destroyed its old keys."
        case .keyRotationStopped: "A rotation of the cluster's keys stopped at data that does not decrypt."
        case .newAuthorityTrusted: "The cluster began to trust a new certificate authority."
        case .newAuthorityInUse: "The new authority began to issue certificates."
        case .oldAuthorityDropped: "The cluster stopped trusting the old authority."
        case .unidentifiedRequests:
            """
            Requests without a valid signature or web identity, with no known operation, or with a body that is no \
            object. One record a second has their counts and up to 16 addresses.
            """
        case .refusedRequests:
            """
            Refused calls beyond their share of the trail. One record a second for each account has counts, and up \
            to 8 callers, addresses, and operations with their errors. Up to 8 other accounts that these calls \
            touched see the record, too.
            """
        }
    }
}

extension TrailAuditAction: DocumentedAuditAction {
    package static let topic = "The audit trail"

    package var summary: String {
        switch self {
        case .auditGap: "The number of calls that went unrecorded while the trail could not be written."
        case .auditRecordsDeleted: "The node deleted its oldest records, because of their age or size."
        case .auditLossAccepted: "Marks records whose loss an operator accepted, so that verification passes."
        }
    }
}
