internal import ArgumentParser
package import CommandLine
internal import Encodings
package import JSON

/// The options of commands that call the API as clients, modelled on those of AWS's tools.
package struct ClientOptions: ParsableArguments {
    package static let identityTitle = "The cluster, and who calls it (default: the AWS_... variables)"

    @Option(help: "Output: text or json.")
    package var format = OutputFormat.text

    @OptionGroup(title: ClientOptions.identityTitle) var identity: IdentityOptions

    package init() {}

    package func client(retryPolicy: RetryPolicy = .interactive) throws(CommandFailure) -> APIClient {
        try APIClient(try identity.settingsSource(), retryPolicy: retryPolicy)
    }
}

extension JSONValue {
    /// Formats a timestamp member as RFC 3339, to whole seconds.
    package func time(_ name: String) -> String? {
        guard case .number(let number)? = self[name], let seconds = UInt32(number.text.prefix { $0 != "." }) else {
            return nil
        }
        return UTCTime(millisecondsSince1970: Int64(seconds) * 1_000).text.prefix(19) + "Z"
    }
}
