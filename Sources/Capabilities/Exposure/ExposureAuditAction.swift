internal import AuditRecords
internal import Operator

/// The actions that this capability records, besides API operations.
enum ExposureAuditAction: String, DocumentedAuditAction {
    // Operator commands
    case findValue = "FindValue"
    case personAccessFound = "PersonAccessFound"
    case removePersonalGrants = "RemovePersonalGrants"
    case rotateExposedSecret = "RotateExposedSecret"

    // System events
    case rotateAfterAccess = "RotateAfterAccess"
    case rotateAfterLostRight = "RotateAfterLostRight"

    static let topic = "Exposed values"

    var summary: String {
        switch self {
        case .findValue: "An operator searched all secrets and parameters for a value. The value is not recorded."
        case .personAccessFound:
            "An offboarding or its dry run found a person's teams and grants. A later run reads them from this record."
        case .removePersonalGrants: "An operator offboarded a person, which removed their grants in an account."
        case .rotateExposedSecret:
            "An operator offboarded a person, and started the rotation of a secret that they know."
        case .rotateAfterAccess:
            "The cluster started the rotation of a secret, because an approved access to it has ended."
        case .rotateAfterLostRight:
            "The cluster started the rotation of a personal login, because `reader` has lost their last right to it."
        }
    }
}
