internal import AuditRecords

/// The actions that this capability records, besides API operations.
enum RotationAuditAction: String, AuditAction {
    // Operator commands
    case resumeRotations = "ResumeRotations"

    // System events
    case rotationStarted = "RotationStarted"
    case rotationSucceeded = "RotationSucceeded"
    case rotationFailed = "RotationFailed"
    case rotationAbandoned = "RotationAbandoned"
    case testRotationStarted = "TestRotationStarted"
    case testRotationSucceeded = "TestRotationSucceeded"
    case testRotationFailed = "TestRotationFailed"
    case functionCopyStored = "FunctionCopyStored"
    case functionCopyDeleted = "FunctionCopyDeleted"
    case functionCopyActivated = "FunctionCopyActivated"
}
