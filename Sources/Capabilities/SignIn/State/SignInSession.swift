package import State

/// One sign-in of a person, from the choice of a role until it expires or is ended.
package struct SignInSession: Equatable, Sendable {
    /// A digest of the person's `sub`, so that one person's sessions are stored together, followed by
    /// ``Person/attemptID``.
    package var id: [UInt8] { person.subjectDigest + person.attemptID }
    package let person: Person
    package let role: SignInRole
    /// The display name of the client that requested the session: `console` or `command line`.
    package let client: String
    /// The browser's IP address.
    package let address: String?
    /// The number of the session token key. The session ends when that key is withdrawn.
    let keyNumber: UInt32
    /// The value that a renewal must present, such as the thumbprint of a DPoP key. Nil until the code is redeemed.
    var binding: String?
    package internal(set) var startedAt: Timestamp
    /// When the session expires or, until the code is redeemed, when the code expires.
    package internal(set) var endsAt: Timestamp
}

/// A role that admits a person.
package struct SignInRole: Equatable, Sendable {
    package let account: AccountID
    /// The role's unique ID, so that the session does not carry over to a new role with the same name.
    let id: String
    package let name: String
    package let arn: String
}
