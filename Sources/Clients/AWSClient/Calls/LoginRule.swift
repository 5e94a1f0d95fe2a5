/// Conclave's member `Login` of a write: what may happen to a database login that a built-in rotation owns. A write
/// without it behaves as in AWS.
package enum LoginRule: String, CaseIterable, Sendable {
    /// The cluster refuses to make another server, user or password current.
    case same
    /// The cluster puts the current login into the value. It refuses if nothing else would change.
    case keep

    /// The error code of both refusals.
    package static let refusalCode = "LoginChangeException"
    /// The temporary label of a version that its writer makes current next. The cluster checks such a draft too.
    package static let draftLabel = "CONCLAVE_EDIT"

    static let operations: Set<String> = ["PutSecretValue", "UpdateSecret", "UpdateSecretVersionStage"]
}
