/// An administrator's session, in which it manages the database user of one personal login.
///
/// The user is created with a mark that names its secret, and that the user can neither remove nor copy. No method is
/// called for a user without that mark. Every method is safe to repeat or to interrupt.
protocol PersonalUsers {
    associatedtype Session: DatabaseSession
    associatedtype User: PersonalUser

    /// - Parameter owner: The secret's account and name.
    init(_ administrator: Session, owner: String) throws(Failure)

    /// Returns the users that have this secret's mark. There is at most one, unless an administrator has copied it.
    func markedUsers() throws(Failure) -> [User]

    /// Fails if the connection passes through a pooler, whose clients outlast their sessions on the server.
    func checkDirectConnection() throws(Failure)

    /// Fails if the name is not usable, or if a user without this secret's mark has it.
    func checkName(_ name: String) throws(Failure)

    /// Fails unless `role` exists, and gives its members no way to keep their access or to disturb a rotation.
    func checkRole(_ role: String) throws(Failure)

    /// Fails if the administrator lacks a privilege that a rotation needs. Changes nothing.
    func dryRun(_ login: Login, memberOf role: String) throws(Failure)

    /// Returns the statements with which a superuser gives the administrator the rights that it lacks, also those on
    /// the existing user. Changes nothing.
    func statementsForMissingRights(toGrant role: String) throws(Failure) -> [String]

    /// Creates the user, marked and locked. No crash leaves it without its mark.
    func createUser(_ name: String) throws(Failure) -> User

    /// Makes the server refuse the user's logins.
    func lock(_ user: User) throws(Failure)

    /// Removes the user's password, even without the right to lock the user. Returns false if the engine cannot.
    func discardPassword(of user: User) throws(Failure) -> Bool

    /// Tells the sessions that the user has opened to end, whatever code they run, and no other session.
    func terminateSessions(of user: User) throws(Failure) -> SessionSurvey

    /// Returns the cause and the remedy if the server's setup hides who has opened a session.
    func hiddenSessionsReason() throws(Failure) -> String?

    /// Makes `role` the user's only role, sets the password, and undoes ``lock(_:)``. Keeps a lock that somebody has
    /// set by hand.
    func activate(_ user: User, with login: Login, memberOf role: String) throws(Failure) -> Warnings

    /// Whether other servers have copies of this one's users, and so may have sessions of them.
    func hasReplicas() throws(Failure) -> Bool
}

protocol PersonalUser {
    var name: String { get }
}

/// One look at the server's connections, by their IDs.
struct SessionSurvey {
    /// The user's sessions.
    var own: Set<UInt64> = []
    /// The connections that may be the user's: logins in progress, and sessions whose login the server hides.
    var unidentified: Set<UInt64> = []
}

extension Failure {
    static func foreignUser(_ name: String) -> Failure {
        Failure(
            .secret,
            "a user '\(name)' exists that was not created for this secret, so it is left alone. Choose another \"username\""
        )
    }

    static func missingRole(_ role: String) -> Failure {
        Failure(.permissions, "the server has no role '\(role)'. Create it, or change the function's MEMBER_OF")
    }

    /// - Parameter power: Completes "The role ...".
    static func unsafeRole(_ role: String, _ power: String) -> Failure {
        Failure(
            .permissions,
            "the role '\(role)' \(power), so a member could keep their access. Give MEMBER_OF a role without that")
    }
}

extension Warnings {
    static func lockedByHand(_ name: String) -> Warnings { ["'\(name)' was locked by hand, and stays locked"] }

    static func removedRoles(_ roles: [String], of name: String) -> Warnings {
        roles.isEmpty ? [] : ["'\(name)' has lost the roles that MEMBER_OF does not name: \(roles.summary)"]
    }
}
