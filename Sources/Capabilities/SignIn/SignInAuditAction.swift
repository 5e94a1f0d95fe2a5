internal import AuditRecords

/// The actions that this capability records, besides API operations.
enum SignInAuditAction: String, AuditAction {
    // Operator commands
    case enableSignIn = "EnableSignIn"
    case disableSignIn = "DisableSignIn"

    // Steps of the sign-in flow
    case signIn = "SignIn"
    case renewSignIn = "RenewSignIn"
    case signOut = "SignOut"
}
