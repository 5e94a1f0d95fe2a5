package import State

/// A place in the account, other than the rotated login itself, whose current value has that login's password.
package struct PasswordCopy: Hashable, Sendable, CustomStringConvertible {
    /// A secret's name, or `ssm:` and a parameter's name.
    package let name: String
    /// A path such as `db.password`; nil if the match is not in a JSON member.
    package var member: String?
    /// Whether it also has the login's user or server, or is a long password in the same application. Other matches
    /// are only listed.
    package var isCertain = false
    /// Whether it is certain, and a secret in the owner's folder whose whole value is a database URL with this
    /// password, which this region may write and which does not rotate itself.
    package var canFollow = false
    /// Whether the secret has a rotation of its own.
    package var rotates = false
    /// When its current value was written.
    package var writtenAt: Timestamp

    package var description: String { name + (member.map { "#" + $0 } ?? "") }
}

/// What a search for copies may tell one caller.
struct CopySearchResult: Sendable {
    /// The matches that the caller may read and has not ruled out with `--not-a-copy`, the certain ones first.
    var copies: [PasswordCopy] = []
    /// Readable matches beyond the limit of the list.
    var omittedCount = 0
    /// Certain copies that the caller may not read. Zero until the login has passed a check, since the count would
    /// otherwise confirm a guessed password.
    var unreadableCount = 0
    /// Secrets and parameters that the node could not decrypt.
    var unsearchedCount = 0
}
