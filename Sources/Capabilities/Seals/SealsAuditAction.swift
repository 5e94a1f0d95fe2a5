internal import AuditRecords

/// The actions that this capability records, besides API operations.
package enum SealsAuditAction: String, AuditAction {
    // Operator commands
    case addSeal = "AddSeal"
    case testSeal = "TestSeal"
    case removeSeal = "RemoveSeal"
    case lendRootKey = "LendRootKey"
    case closeCluster = "CloseCluster"
    case openNode = "OpenNode"
    case enterShare = "EnterShare"

    // System events
    case sealRegistered = "SealRegistered"
    case nodeClosed = "NodeClosed"
    case nodeOpened = "NodeOpened"
}
