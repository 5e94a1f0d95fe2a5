/// The reason that a person gets no session or no new credentials.
package enum SignInFailure: Error, Equatable, Sendable {
    case disabled
    /// The operator changed the issuer or the client during the sign-in.
    case settingsChanged
    /// The provider's claims cannot be used. The explanation never quotes the provider.
    case unusableClaims(String)
    /// The role's trust policy does not admit the person, or the role is gone.
    case notAuthorized
    /// The attempt or its code was used already, has expired, or was ended.
    case usedOrExpired
    /// The session has expired or was ended.
    case ended
    /// The request presents a different key from the one that redeemed the code.
    case wrongBinding
    /// There is no quorum, or the node cannot read its state or write its audit trail. A retry may succeed.
    case unavailable

    /// The message for the user: what went wrong and what to do.
    package var message: String {
        switch self {
        case .disabled:
            "Sign-in is not enabled here. Use an access key, or ask an operator to run 'conclave sign-in enable'."
        case .settingsChanged: "The sign-in settings have changed meanwhile. Sign in again."
        case .unusableClaims(let cause): "\(cause) Ask an operator to check the provider's settings."
        case .notAuthorized:
            "The role does not admit you. Ask an administrator to check the grants ('conclave access list'), or sign in with another role."
        case .usedOrExpired: "This sign-in was used already, or has expired. Sign in again."
        case .ended: "Your session has ended. Sign in again."
        case .wrongBinding: "The session belongs to another key. Sign in again."
        case .unavailable: "The cluster cannot sign anybody in right now. Try again in a moment."
        }
    }
}
