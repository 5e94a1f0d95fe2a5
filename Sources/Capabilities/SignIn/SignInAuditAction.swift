internal import AuditRecords
internal import Operator

/// The actions that this capability records, besides API operations.
enum SignInAuditAction: String, DocumentedAuditAction {
    // Operator commands
    case enableSignIn = "EnableSignIn"
    case disableSignIn = "DisableSignIn"

    // Steps of the sign-in flow
    case signIn = "SignIn"
    case renewSignIn = "RenewSignIn"
    case signOut = "SignOut"

    // System events
    case accessGrantExpired = "AccessGrantExpired"

    static let topic = "Sign-in"

    var summary: String {
        switch self {
        case .enableSignIn: "An operator enabled sign-in."
        case .disableSignIn: "An operator disabled sign-in."
        case .signIn: "A person signed in, or was refused. `teams` lists the teams of a person who signed in."
        case .renewSignIn: "A person's session was renewed, or the renewal was refused."
        case .signOut: "A person signed out."
        case .accessGrantExpired: "A timed grant to a team or a person ended, and the cluster removed it."
        }
    }
}
