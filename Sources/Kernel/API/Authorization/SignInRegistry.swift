package import Access

/// The ``Component`` that knows which sign-ins go on. Without one, sessions that come from a sign-in are refused.
///
/// Whoever ends a sign-in gives its account a new revision, so that no decision is remembered past that.
package protocol SignInRegistry: Component {
    /// As the last commit of the state has it; nil for a sign-in that has ended.
    func person(behind signIn: Session.SignIn) throws -> SignedInPerson?

    /// Whether the caller, whose session stands in for an access key, has signed out.
    func isRevoked(consoleSession caller: Principal) throws -> Bool
}
