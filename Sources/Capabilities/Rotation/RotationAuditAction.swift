internal import AuditRecords
internal import Operator

/// The actions that this capability records, besides API operations.
package enum RotationAuditAction: String, DocumentedAuditAction {
    // Operator commands
    case resumeRotations = "ResumeRotations"

    // System events
    case rotationStarted = "RotationStarted"
    case rotationSucceeded = "RotationSucceeded"
    case rotationFailed = "RotationFailed"
    case rotationAbandoned = "RotationAbandoned"
    case rotationLoginBound = "RotationLoginBound"
    case testRotationStarted = "TestRotationStarted"
    case testRotationSucceeded = "TestRotationSucceeded"
    case testRotationFailed = "TestRotationFailed"
    case functionCopyStored = "FunctionCopyStored"
    case functionCopyDeleted = "FunctionCopyDeleted"
    case functionCopyActivated = "FunctionCopyActivated"

    package static let topic = "Rotation"

    package var summary: String {
        switch self {
        case .resumeRotations: "An operator ran 'conclave rotation resume'."
        case .rotationStarted: "A secret's rotation started."
        case .rotationSucceeded: "A rotation succeeded."
        case .rotationFailed: "A step of a rotation failed. The cluster retries the rotation."
        case .rotationAbandoned: "A rotation was abandoned."
        case .rotationLoginBound: "A rotation was bound to a login, by BindLogin, a restore or its first working login."
        case .testRotationStarted: "A test of a secret's rotation started."
        case .testRotationSucceeded: "A test of a rotation succeeded."
        case .testRotationFailed: "A test of a rotation failed."
        case .functionCopyStored: "This region stored a copy of another region's function."
        case .functionCopyDeleted: "This region deleted its copy of a function."
        case .functionCopyActivated: "A copy became a function of this region."
        }
    }
}
