internal import Access
package import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Operator

/// `conclave access provider-keys`: manages the keys that verify an OpenID Connect provider's tokens.
package struct ProviderKeysCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "provider-keys",
        abstract: "Register the keys of an OpenID Connect provider, or show which it has.",
        discussion: """
            Programs assume a role with a token that the provider has signed. Nodes fetch its keys after 'conclave operator provider allow'. If they \
            cannot reach the provider, give them the key set (JWKS) that it publishes, and again when it has new keys. While a provider has \
            registered keys, only these count.

            Example:
              kubectl get --raw /openid/v1/jwks | conclave access provider-keys arn:aws:iam::123456789012:oidc-provider/kubernetes.example.org -
            """)
    @OptionGroup var node: LocalNodeOptions
    @Argument(help: "ARN of the provider, as 'conclave with aws iam create-open-id-connect-provider' prints it.")
    var provider: String
    @Argument(
        help:
            "File with the key set, or '-' for standard input. It replaces the old key set. Without a file, nothing is changed."
    )
    var file: String?

    @Flag(help: "Remove the registered keys, so that fetched keys count.")
    var remove = false

    package init() {}

    package func validate() throws {
        if remove, file != nil { throw ValidationError("Give either a file or --remove.") }
    }

    package func run() async throws {
        if remove { return try node.sendAndPrint(RemoveProviderKeysRequest(provider: provider), text: \.text) }
        let keySet = try file.map { try JSONWebKeySet.read($0).json }
        try node.sendAndPrint(SetProviderKeysRequest(provider: provider, keySet: keySet), text: \.text)
    }
}

extension ProviderKeys {
    fileprivate var text: String {
        if keysFetched == true {
            return
                "The provider has no registered keys. This region fetches its keys: see 'conclave operator provider list'.\n"
        }
        return keys.isEmpty
            ? "The provider has no keys, so none of its tokens are accepted.\n"
            : "The provider's tokens are accepted if one of these keys has signed them:\n"
                + keys.map { "  \($0)\n" }.joined()
    }
}
