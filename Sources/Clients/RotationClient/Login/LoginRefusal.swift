/// Why a value cannot rotate in place. It quotes no part of a value, since an unescaped password can look like any part.
package struct LoginRefusal: Error, Equatable, Sendable {
    /// What would help. Each client words its own remedy, since one has flags and the other has fields.
    package enum Code: String, Sendable {
        /// Nothing but another value.
        case form
        /// The edit of the value that the message describes, or consent to leave its ``members`` alone.
        case value
        /// Confirmation that the addresses in ``members`` lead to the login's database.
        case address
        /// A choice among ``members``.
        case member
        case engine, host, user, tls, administrator
        /// Consent that the copies of the password go stale.
        case copies
        /// The end of the rotation that is under way.
        case unfinished
        /// Rotating the secret in ``members``, which this one follows.
        case owner
        /// Another login, since another secret's rotation has taken this one over.
        case takenOver
        /// The caller's rights to a follower.
        case rights
    }

    package let code: Code
    /// Whole sentences.
    package let message: String
    package let members: [String]

    package init(_ code: Code, _ message: String, members: [String] = []) {
        self.code = code
        self.message = message
        self.members = members
    }

    package static let demandsTLS = LoginRefusal(.tls, "The login demands TLS, so the rotation must not go without it.")
    package static let otherEngine = LoginRefusal(
        .form, "The login is for another server than PostgreSQL, MySQL, MariaDB, Valkey or Redis.")

    /// Says which of several values the refusal is about.
    package func about(_ name: String) -> LoginRefusal { LoginRefusal(code, "\(name): \(message)", members: members) }
}
