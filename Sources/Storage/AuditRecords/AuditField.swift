/// The fields of an audit record. The numbers are stored and must never be reused; readers skip numbers that they do
/// not know.
package enum AuditField: UInt8, Codable, Sendable {
    // MARK: Action

    /// The service's name as policies use it, such as `secretsmanager`.
    case service = 1
    case action = 2
    /// An ``AuditKind``.
    case kind = 3
    /// A JSON object.
    case parameters = 4
    /// `name=value`; may repeat.
    case detail = 5

    // MARK: Caller

    /// An account that may look up the record: first the caller's, then those whose resources the call touched.
    case account = 10
    /// The identity type as in CloudTrail, such as `IAMUser`.
    case callerType = 11
    case caller = 12
    case callerID = 13
    /// The name of a user or of a session.
    case callerName = 14
    case accessKey = 15
    /// The role of a session.
    case role = 16
    /// In seconds since 1970.
    case sessionStart = 17
    case sourceIdentity = 18
    case provider = 19
    case address = 20
    case userAgent = 21
    /// `true` if the session's user presented a second factor to the identity provider; otherwise absent.
    case secondFactor = 22

    // MARK: Resources; each field may repeat

    /// The name of a secret.
    case secret = 30
    /// An ARN.
    case resource = 31
    /// A version of the preceding ``resource`` that was decrypted.
    case versionRead = 32
    /// A version of the preceding ``resource`` that was written or given a label.
    case versionWritten = 33
    /// A label that was given to ``versionWritten``.
    case label = 34
    /// The key that wraps the data key of a version that was decrypted or encrypted.
    case key = 35
    /// The ID of an access key that was issued.
    case issuedKey = 36
    /// The principal that the issued key belongs to.
    case issuedTo = 37
    /// A ``resource`` that was denied in a call on several resources.
    case denied = 38

    // MARK: Result

    /// An ``AuditOutcome``. A partly denied call has `denied` as a second outcome.
    case outcome = 40
    case errorCode = 41
    case errorMessage = 42
    /// Why the record was not written when its call ended.
    case addendum = 43

    /// The ``detail`` of a read by the cluster's daily check of a login, which is no use of the secret.
    package static let dailyCheckDetail = "dailyLoginCheck=true"

    /// Whether a ``FileSummary`` indexes the field's values. This is part of the summary's format.
    package var isIndexed: Bool {
        switch self {
        case .service, .action, .kind, .account, .caller, .callerName, .accessKey, .role, .secret, .outcome: true
        default: false
        }
    }
}

package enum AuditKind: String, Sendable {
    /// Requests made by a caller.
    case read, write
    /// A system event: something that the service does on its own. The name is stored.
    case act
}

package enum AuditOutcome: String, CaseIterable, Sendable {
    case ok, denied, failed
    /// A server error; a write may nevertheless have been applied.
    case unknown
}
