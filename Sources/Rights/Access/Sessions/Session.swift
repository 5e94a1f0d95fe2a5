/// Describes temporary credentials: who holds them, for how long, and how they are restricted.
///
/// Permissions are not stored here. Each request is authorized against the current policies of the session's role or
/// user.
package struct Session: Hashable, Sendable {
    /// The identity from which the session gets its permissions, or a subset of them.
    package enum Source: Hashable, Sendable {
        /// A role, by its unique id `AROA...` and its name (AssumeRole, AssumeRoleWithWebIdentity).
        case role(id: String, name: String)
        /// The root of the account (GetSessionToken).
        case root
        /// A user (GetSessionToken).
        case user(Principal.User)
        /// A federated user, created by the given user, or by the root if that is nil (GetFederationToken).
        case federatedUser(of: Principal.User?)
    }

    /// A subject authenticated by an identity provider.
    package struct WebIdentity: Hashable, Sendable {
        /// The provider's ARN: `aws:FederatedProvider`.
        package var provider: String
        /// `<issuer>:sub`.
        package var subject: String
        /// `<issuer>:aud`.
        package var audience: String

        package init(provider: String, subject: String, audience: String) {
            self.provider = provider
            self.subject = subject
            self.audience = audience
        }
    }

    /// An access key that does not expire.
    package struct LongTermKey: Hashable, Sendable {
        package var id: String
        /// The 12-digit account ID.
        package var account: String

        package init(id: String, account: String) {
            self.id = id
            self.account = account
        }
    }

    /// A lease on one invocation of a rotation function, held by the runner (the process that executes it).
    package struct RunnerClaim: Hashable, Sendable {
        /// The 12-digit ID of the function's account.
        package var account: String
        /// The invocation's number.
        package var number: UInt64
        /// A random value that distinguishes this lease from other leases on the same invocation.
        package var nonce: UInt64

        /// Set in the number of the cluster's daily check of a login. Direct invocations set the bit above it.
        package static let dailyCheckBit: UInt64 = 1 << 62

        package static func isDailyCheck(number: UInt64) -> Bool { number >> 62 == 1 }

        package init(account: String, number: UInt64, nonce: UInt64) {
            self.account = account
            self.number = number
            self.nonce = nonce
        }
    }

    /// A person's sign-in through the company's identity provider.
    package struct SignIn: Hashable, Sendable {
        package var id: [UInt8]
        /// The 12-digit account ID of the role that the person chose. Ending the sign-in invalidates that account's
        /// cached permissions.
        package var account: String
        /// The person's name in the audit trail.
        package var personName: String
        /// `aws:MultiFactorAuthPresent`.
        package var hasSecondFactor: Bool
        /// Expiry in seconds since 1970. No credentials derived from the sign-in outlast it.
        package var expiresAt: Int64
        /// The approved request, in ``account``, that allowed opening this session or an earlier one in its chain. The
        /// session ends with that approval.
        package var accessRequestID: String?

        package init(id: [UInt8], account: String, personName: String, hasSecondFactor: Bool, expiresAt: Int64) {
            self.id = id
            self.account = account
            self.personName = personName
            self.hasSecondFactor = hasSecondFactor
            self.expiresAt = expiresAt
        }
    }

    package var source: Source
    /// The name of the role session or federated user. Empty for GetSessionToken; `console` for GetConsoleSession.
    package var name: String
    /// In seconds since 1970: `aws:TokenIssueTime`.
    package var issuedAt: Int64
    /// In seconds since 1970. The credentials are invalid from this second on.
    package var expiresAt: Int64
    /// An inline session policy that restricts the session.
    package var policy: String?
    /// ARNs of managed policies that restrict the session, together with ``policy``.
    package var managedPolicyARNs: [String] = []
    package var tags: [SessionTag] = []
    /// Keys of the tags that are inherited by sessions opened from this one.
    package var transitiveTagKeys: [String] = []
    package var sourceIdentity: String?
    /// Whether this session was opened from another session.
    package var isChained = false
    package var webIdentity: WebIdentity?
    /// The long-term key that opened this session, or the first session in its chain. The session ends with that key.
    /// Nil if there was no such key or it is unknown.
    package var longTermKey: LongTermKey?
    /// Set for a rotation function's session and for sessions opened from it, which all end with this lease.
    package var runnerClaim: RunnerClaim?
    /// Set for a person's session and for sessions opened from it, which all end with this sign-in.
    package var signIn: SignIn?
    /// Set for a CI job's session and for sessions opened from it.
    package var job: CIJob?

    package init(_ source: Source, name: String = "", issuedAt: Int64, expiresAt: Int64) {
        self.source = source
        self.name = name
        self.issuedAt = issuedAt
        self.expiresAt = expiresAt
    }
}

/// A principal tag that applies for one session.
package struct SessionTag: Hashable, Sendable {
    package var key: String
    package var value: String

    package init(key: String, value: String) {
        self.key = key
        self.value = value
    }
}
