internal import Operator

/// The codes of the findings that this capability reports.
enum ParameterStoreFindingCode: String, FindingCode {
    case parameterExpiresSoon = "parameter-expires-soon"
    case parameterUnchanged = "parameter-unchanged"
    case parameterTierNearlyFull = "parameter-tier-nearly-full"

    static let topic = "Secrets and parameters"

    var entry: FindingEntry {
        switch self {
        case .parameterExpiresSoon:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "A parameter's [expiry](docs/use/parameters.md#expiry-and-reminders) will soon delete it.",
                fix: "Write the parameter with a later expiration, or with the policies `[{}]`.")
        case .parameterUnchanged:
            FindingEntry(
                .advice, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "A parameter has not been written for longer than its `NoChangeNotification` allows.",
                fix: "Write a new value.")
        case .parameterTierNearlyFull:
            FindingEntry(
                .advice, fixTouches: .thisCluster, concernsStandby: false,
                meaning: "An account has 90 % of the parameters that a tier holds.",
                fix: "Delete parameters, or use the Advanced tier.")
        }
    }
}
