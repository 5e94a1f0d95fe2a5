internal import CommandLine
package import State

/// Formats an AWS CLI command for a finding's advice, so that it is safe to paste.
package enum AWSCommand {
    /// Without this option an older CLI would call AWS itself. The code that shows the advice replaces `ENDPOINT`; a
    /// command that still has the placeholder fails.
    private static let endpointOption = "--endpoint-url ENDPOINT"

    /// Formats a command that names its resource by ARN.
    ///
    /// - Parameter arguments: The arguments after `aws`. Each is quoted if necessary.
    package static func text(_ arguments: String...) -> String { text(arguments) }

    /// Formats a regional command. After a failover, the client's default region may be the other one.
    package static func text(region: String, _ arguments: String...) -> String {
        text(["--region", region] + arguments)
    }

    /// Formats a command that names its resource without the account. A guard makes it do nothing if run with another
    /// account's key.
    package static func text(in account: AccountID, _ arguments: [String]) -> String {
        let accountQuery = text(["sts", "get-caller-identity", "--query", "Account", "--output", "text"])
        return "With a key of account \(account): \(accountQuery) | grep -x \(account) && \(text(arguments))"
    }

    package static func hasEndpointPlaceholder(_ advice: String) -> Bool { advice.contains(endpointOption) }

    package static func fillingPlaceholder(_ advice: String, endpoint: String) -> String {
        advice.replacing(endpointOption, with: "--endpoint-url \(endpoint.asShellWord)")
    }

    private static func text(_ arguments: [String]) -> String {
        (["aws"] + arguments.map(\.asShellWord) + [endpointOption]).joined(separator: " ")
    }
}
