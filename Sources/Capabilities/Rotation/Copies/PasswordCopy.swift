/// A place in the account, other than the rotated login itself, whose current value has a password of that login.
package struct PasswordCopy: Hashable, Sendable, CustomStringConvertible {
    /// Which of the secret's logins a copy has.
    package enum Age: Sendable {
        case current
        /// The other alternating user's, or Valkey's second password. It works until the next rotation.
        case previous
        case ended
    }

    /// Why the rotation does not write a place that belongs to its login.
    package enum Obstacle: Sendable {
        /// A member of the owner names another address, or names the user where that cannot be changed.
        case unconfirmedMember
        /// The function's role may not write a follower.
        case deniedFollower
    }

    /// A secret's name, or `ssm:` and a parameter's name.
    package let name: String
    package let arn: String
    /// A path such as `db.password`; nil if the match is not in a JSON member.
    package let member: String?
    package let age: Age
    /// Whether it also has the login's user or server, or is a long password in the same application. Other matches
    /// are only listed, and only for the current login.
    package var isCertain = false
    /// Whether it is a secret in the owner's folder whose whole value is a database URL with the login's user, which
    /// this region may write and which does not rotate itself.
    package var canFollow = false
    /// Whether the owner's function lists it as a follower, and may write it.
    package var follows = false
    /// Whether it is another secret with a rotation of its own.
    package var rotates = false
    /// Whether the password is so short that somebody could store guesses of it, and learn from a count which is right.
    package var isGuessable = false
    package var obstacle: Obstacle?

    package init(name: String, arn: String, member: String?, age: Age) {
        self.name = name
        self.arn = arn
        self.member = member
        self.age = age
    }

    package var description: String { name + (member.map { "#" + $0 } ?? "") }
}

/// What a search for copies may tell one caller.
struct CopySearchResult: Sendable {
    /// Bounds the plan and its audit record.
    static let listedCountMax = 50
    /// Bounds the work on the call's event loop.
    static let authorizedCountMax = 500

    /// The matches that the caller may read and has not ruled out with `--not-a-copy`.
    var copies: [PasswordCopy] = []
    /// All matches, which only the node may see.
    var use = LoginUse()
}
