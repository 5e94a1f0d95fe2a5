package import API
package import RotationClient
package import Secrets
internal import State

/// Who else uses the logins of one secret.
package struct LoginUse: Sendable {
    /// How many of a secret's newest passwords a search looks for.
    package static let passwordCountMax = 20

    /// The certain ones first, and then by name.
    package var copies: [PasswordCopy] = []
    /// The login that the next rotation ends. Nil once a rotation has a pending password, since finishing it may be
    /// what repairs a lockout.
    package var ending: PasswordCopy.Age?
    /// Whether the database has accepted the current password. Otherwise it may be a guess, and a caller must not learn
    /// whether a value that it cannot read has it too.
    package var hasPassedCheck = false
    /// The account's values that the node could not decrypt.
    package var unsearchedCount = 0

    package init() {}

    /// What the next rotation would lock out. A copy that rotates itself always counts, since two rotations of one
    /// login end each other's passwords.
    package var dependants: [PasswordCopy] {
        guard let ending else { return [] }
        return copies.filter {
            $0.isCertain && ($0.age == .current ? $0.rotates || ending == .current && !$0.follows : $0.age == ending)
        }
    }

    /// The dependants that stop a rotation by hand. Such a rotation is how a follower catches up.
    var dependantsOfManualRotation: [PasswordCopy] { dependants.filter { !$0.follows } }
}

/// Searches an account's secrets and parameters as the node, which counts as nobody's read. The module `Exposure`
/// supplies it.
package protocol LoginUseSource: Component {
    /// Blocks its thread until the search covers every change that this node has applied.
    ///
    /// - Parameter planned: A shape to use in place of that of the secret's function.
    func use(of secret: SecretKey, planned: LoginShape?) throws -> LoginUse

    /// Returns the secrets whose next rotation has dependants, or for which the search has failed. Blocks its thread like ``use(of:planned:)``.
    func secretsWithDependants() throws -> Set<SecretKey>

    /// Whether the caller may read the copy's value. If so, the call's audit record lists it.
    func authorizeRead(of copy: PasswordCopy, _ call: Call) -> Bool
}

extension ReplicatedState {
    /// Nil if the program lacks that module.
    var loginUses: (any LoginUseSource)? { components(of: (any LoginUseSource).self).first }
}
