/// What the application's client fills in by itself. The runner reads that from the stored value, which this program
/// does not see.
struct ClientDefaults: Decodable {
    /// PostgreSQL's clients take the user's name for a missing database.
    let omitsDatabase: Bool
    /// Whether a URL omits it. The application is then unlikely to name its database elsewhere.
    let urlOmitsDatabase: Bool
    /// For MySQL's C library, `localhost` means the socket.
    let mayUseSocket: Bool
    /// Whether the secret has rotated under a set-up that did not check these, so that its application may well cope.
    let isEstablished: Bool
}

/// Evidence that the application's client does not log in as the rotation does.
struct ClientMismatch {
    enum Effect {
        /// The application is locked out now, and the next rotation repairs that.
        case lockedOut
        /// The application may be locked out now, and the next rotation does it no harm.
        case doubtfulNow
        /// The next rotation may lock the application out.
        case harmful
        /// The application has been through the same before.
        case tolerated
    }

    let effect: Effect
    /// The cause, and what to do.
    let reason: String

    /// Fails a check for any mismatch that is not tolerated, and a rotation only for one that it would make worse.
    func enforce(isDryRun: Bool) throws(Failure) -> Warnings {
        switch effect {
        case .harmful: throw Failure(.secret, reason)
        case .lockedOut where isDryRun: throw Failure.refusedLogin(reason, as: .login(.current))
        case .doubtfulNow where isDryRun: throw Failure(.secret, reason)
        default: return [reason]
        }
    }
}
