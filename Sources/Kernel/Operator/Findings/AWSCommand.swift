internal import CommandLine
package import State

/// Writes a command of the AWS CLI for advice, so that it is safe to paste.
package enum AWSCommand {
    /// Without it an older CLI would call AWS. Whoever shows the advice replaces `ENDPOINT`; a command that still has it fails.
    private static let endpointOption = "--endpoint-url ENDPOINT"

    /// For a command that names its resource by ARN.
    ///
    /// - Parameter words: After `aws`. Each is quoted if it needs that.
    package static func text(_ words: String...) -> String { text(words) }

    /// For a command that names its resource without the account. With a key of another account, it does nothing.
    package static func text(in account: AccountID, _ words: [String]) -> String {
        let check = text(["sts", "get-caller-identity", "--query", "Account", "--output", "text"])
        return "With a key of account \(account): \(check) | grep -x \(account) && \(text(words))"
    }

    package static func lacksEndpoint(_ advice: String) -> Bool { advice.contains(endpointOption) }

    package static func filled(_ advice: String, endpoint: String) -> String {
        advice.replacing(endpointOption, with: "--endpoint-url \(endpoint.asShellWord)")
    }

    private static func text(_ words: [String]) -> String { (["aws"] + words.map(\.asShellWord) + [endpointOption]).joined(separator: " ") }
}
