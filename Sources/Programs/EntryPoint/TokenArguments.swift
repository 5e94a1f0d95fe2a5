internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Encodings

/// Refuses an application token in place of a name or an address, since other users can see arguments.
enum TokenArguments {
    /// Leaves a program's arguments alone, and shell commands such as that of `--reload-command`.
    static func check(_ arguments: [String]) throws {
        for argument in arguments.prefix(while: { $0 != "--" }) where argument.contains(TokenText.appMarker) {
            guard argument.split(whereSeparator: \.isWhitespace).count == 1,
                let id = AppToken.accessKeyIDs(in: SecretBytes(utf8: argument)).min()
            else { continue }
            throw ValidationError(
                "An argument has an application token, so nothing was done. To use the token, set it as "
                    + "\(EnvironmentVariables.appToken). To revoke it, give 'conclave access key revoke' its key ID, \(id)."
            )
        }
    }
}
