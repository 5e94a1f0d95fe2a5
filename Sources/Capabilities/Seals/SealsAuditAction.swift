internal import AuditRecords
internal import Operator

/// The actions that this capability records, besides API operations.
package enum SealsAuditAction: String, DocumentedAuditAction {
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

    package static let topic = "Seals"

    package var summary: String {
        switch self {
        case .addSeal: "An operator added a seal."
        case .testSeal: "An operator tested a seal."
        case .removeSeal: "An operator removed a seal."
        case .lendRootKey: "An operator's command obtained the root key from the node."
        case .closeCluster: "An operator closed the cluster."
        case .openNode: "An operator asked a node to open its keys."
        case .enterShare: "An operator entered a share."
        case .sealRegistered: "A node registered its seal with the cluster."
        case .nodeClosed: "The node closed."
        case .nodeOpened: "The node opened its keys. The record names the seal."
        }
    }
}
