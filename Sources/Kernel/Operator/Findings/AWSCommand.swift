internal import CommandLine
package import State

/// Formats an AWS CLI command for a finding's advice. It runs through `conclave with`, so it cannot reach AWS.
package enum AWSCommand {
    /// The placeholder for the reader's profile of another region. A command that still has it fails.
    package enum Profile: String, CaseIterable {
        /// The region that the advice names in its "In REGION:".
        case otherRegion = "ITS_PROFILE"
        /// The standby, in advice that also has commands for the primary.
        case standby = "STANDBY_PROFILE"
    }

    private static let prefix = "conclave with aws "

    /// Formats a command that names its resource by ARN.
    ///
    /// - Parameter arguments: The arguments after `aws`. Each is quoted if necessary.
    package static func text(_ arguments: String...) -> String { text(arguments) }

    /// Formats a regional command. After a failover, the client's default region may be the other one.
    package static func text(region: String, _ arguments: String...) -> String {
        text(["--region", region] + arguments)
    }

    /// Formats a command that names its resource without the account, after its ``accountGuard(_:)``.
    package static func text(in account: AccountID, _ arguments: [String]) -> String {
        "With a key of account \(account): \(accountGuard(account)) && \(text(arguments))"
    }

    package static func text(_ arguments: [String]) -> String {
        prefix + arguments.map(\.asShellWord).joined(separator: " ")
    }

    /// Formats a command that fails if it is run with another account's key.
    package static func accountGuard(_ account: AccountID) -> String {
        text("sts", "get-caller-identity", "--query", "Account", "--output", "text") + " | grep -x \(account)"
    }

    /// Sends the advice's commands to another region, unless they have a profile already.
    package static func selecting(_ profile: Profile, in advice: String) -> String {
        advice.replacing(prefix, with: "conclave with --profile \(profile.rawValue) aws ")
    }
}
