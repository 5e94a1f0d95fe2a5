package import API
package import RotationClient
package import Secrets
package import State

/// Who else uses the logins of one secret.
package struct LoginUse: Sendable {
    /// How many of a secret's newest passwords a search looks for.
    package static let passwordCountMax = 20

    /// The certain ones first, and then by name.
    package var copies: [PasswordCopy] = []
    /// The logins in the versions that programs hold, or have held lately. The secret's own versions count too.
    package var heldVersions: [Hold.Version: [PasswordCopy]] = [:]
    /// Set by ``addHolders(from:)``.
    package var holders: [LoginHolder] = []
    var areHoldersComplete = true
    /// See ``StaleReaderSource``.
    package var readers: [String] = []
    /// Of the rotation that the scheduler starts next.
    package var purpose = LoginDependants.Purpose.schedule
    package var hasPreviousLogin = false
    /// The login that the next rotation ends. Nil once a rotation has a pending password, since finishing it may be
    /// what repairs a lockout.
    package var ending: PasswordCopy.Age?
    /// Whether the database has accepted the current password. Otherwise it may be a guess, and a caller must not learn
    /// whether a value that it cannot read has it too.
    package var hasPassedCheck = false
    /// The account's values that the node could not decrypt.
    package var unsearchedCount = 0

    package init() {}

    /// ``ending``, unless there is no such login, as before the first rotation with alternating users.
    package var endedLogin: PasswordCopy.Age? { ending == .previous && !hasPreviousLogin ? nil : ending }
}

/// Searches an account's secrets and parameters as the node, which counts as nobody's read. The module `Exposure`
/// supplies it.
package protocol LoginUseSource: Component {
    /// Blocks its thread until the search covers every change that this node has applied.
    ///
    /// - Parameter planned: A shape to use in place of that of the secret's function.
    func use(of secret: SecretKey, planned: LoginShape?, holds: ClusterHolds) throws -> LoginUse

    /// Returns every secret that rotates a login, with its use if a rotation is due and the search has succeeded. Blocks
    /// its thread like ``use(of:planned:holds:)``.
    func uses(dueBy now: Timestamp, holds: ClusterHolds) throws -> [SecretKey: LoginUse?]

    /// Returns the programs for which the secret's due rotation waits, as the last round of findings has seen them.
    func awaitedHolders(ofSecret arn: String) -> [LoginHolder]

    /// Whether the caller may read the copy's value. If so, the call's audit record lists it.
    func authorizeRead(of copy: PasswordCopy, _ call: Call) -> Bool
}

extension ReplicatedState {
    /// Nil if the program lacks that module.
    var loginUses: (any LoginUseSource)? { components(of: (any LoginUseSource).self).first }
}
