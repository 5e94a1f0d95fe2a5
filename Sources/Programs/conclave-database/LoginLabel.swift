/// Where a login comes from. The raw value names it in messages.
enum LoginLabel: String {
    case current = "AWSCURRENT"
    case pending = "AWSPENDING"
    case previous = "AWSPREVIOUS"
    case abandoned = "the version of an abandoned rotation"
    case administrator = "the administrator"
    /// The pending version's connection settings, with a password that is known to work.
    case pendingSettings = "the settings of AWSPENDING"
    /// A password that the step has just set, and can still take back.
    case newPassword = "the new password"

    /// The name in the runner's `StepReport`.
    var reportName: String {
        switch self {
        case .current: "current"
        case .pending: "pending"
        case .administrator: "administrator"
        case .previous, .abandoned, .pendingSettings, .newPassword: "other"
        }
    }
}
