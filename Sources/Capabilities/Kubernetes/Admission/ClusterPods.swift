internal import Access
package import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Keyring
internal import Operator

/// `conclave cluster pods`: lets Kubernetes pods join without an operator.
package struct ClusterPods: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "pods",
        abstract: "Let pods join by the tokens of their service account, or show whose pods may.",
        subcommands: [Show.self, Trust.self, Distrust.self], defaultSubcommand: Show.self)

    package init() {}

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show", abstract: "Show whose pods may join.",
            discussion: "Example:\n  conclave cluster pods show --data-dir /var/lib/conclave")
        @OptionGroup var node: LocalNodeOptions

        func run() async throws { try node.sendAndPrint(ShowTrustedPodsRequest(), text: \.text) }
    }

    struct Trust: AsyncParsableCommand {
        enum Term: String, ResettableTerm { case keys }

        static let configuration = CommandConfiguration(
            commandName: "trust", abstract: "Let the pods of a service account join.",
            discussion: """
                Run this in a pod that is a node. The command reads that pod's token: other pods may join from then on if they have a token of the same issuer, \
                audience and service account. Without a key set, nodes fetch the issuer's keys: run 'conclave operator provider allow' first. \
                A key set that you gave earlier for the same issuer stays, until you give --reset keys.

                Example:
                  kubectl get --raw /openid/v1/jwks | kubectl exec -i conclave-0 -- conclave cluster pods trust -
                """)
        @OptionGroup var node: LocalNodeOptions
        @Argument(
            help:
                "File with the key set (JWKS) of the Kubernetes cluster, or '-' for standard input. Nodes then use these keys alone."
        )
        var keys: String?
        @Option(
            help:
                "File with a pod's token. Pods of the same service account may join. (or CONCLAVE_JOIN_IDENTITY_FILE)"
        )
        var identityFile: String?
        @OptionGroup var reset: ResetOption<Term>

        func validate() throws {
            guard keys == nil || !reset.terms.hasName(of: .keys) else {
                throw ValidationError("Give either a key set or --reset keys.")
            }
        }

        func run() async throws {
            guard
                let file = identityFile
                    ?? EnvironmentVariables.text(EnvironmentVariables.name(of: "join-identity-file"))
            else {
                throw CommandFailure("no token of a pod: run this in a pod that is a node, or give --identity-file")
            }
            let text = try PrivateFile.readText(file).unwipedString
            let keySet = try keys.map { try JSONWebKeySet.read($0) }
            let token = try PodTrust.parseToken(text, of: file)
            let pods: TrustedPods
            if let keySet {
                let trust = try PodTrust(matching: token, of: file, verifiedWith: keySet)
                try node.send(TrustPodsRequest(trust: trust))
                pods = TrustedPods(trust)
            } else {
                let request = UpdatePodTrustRequest(
                    issuer: token.issuer, token: text, file: file, keepsKeys: !reset.contains(.keys))
                pods = try node.sendUpdate(request) {
                    let stored = try node.send(ShowTrustedPodsRequest())
                    return request.keepsKeys && stored.keys != nil && stored.issuer == token.issuer
                        ? nil : TrustPodsByFetchedKeysRequest(issuer: token.issuer, token: text, file: file)
                }.answer
            }
            node.printSuccess("Pods of \(pods.serviceAccount ?? "") can join, with tokens signed by \(pods.keysText).")
        }
    }

    struct Distrust: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "distrust",
            abstract: "Stop letting pods join by their tokens. Pods that have joined stay.",
            discussion: "Example:\n  conclave cluster pods distrust --data-dir /var/lib/conclave")
        @OptionGroup var node: LocalNodeOptions

        func run() async throws {
            try node.send(DistrustPodsRequest())
            node.printSuccess("No pod can join by its token any more.")
        }
    }
}

extension TrustedPods {
    fileprivate var keysText: String {
        keys?.joined(separator: ", ") ?? "the keys that 'conclave operator provider list' shows"
    }

    fileprivate var text: String {
        guard let issuer, let serviceAccount, let audience else { return "No pod may join by its token.\n" }
        return """
            Pods join by tokens of
              service account  \(serviceAccount)
              audience         \(audience)
              issuer           \(issuer)
              signed by        \(keysText)

            """
    }
}
