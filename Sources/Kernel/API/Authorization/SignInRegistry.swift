package import Access

/// The ``Component`` that tracks active sign-ins. If no capability provides it, sessions that originate from a sign-in
/// are refused.
///
/// Code that ends a sign-in must bump the revision of its account, which invalidates cached authorization decisions.
package protocol SignInRegistry: Component {
    /// Returns the signed-in person as of the state's last commit, or nil if the sign-in has ended.
    func person(behind signIn: Session.SignIn) throws -> SignedInPerson?

    /// Whether the caller has signed out of its console session, which the web console uses instead of an access key.
    func isRevoked(consoleSession caller: Principal) throws -> Bool
}
