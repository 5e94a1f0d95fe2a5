internal import Access
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Keyring
internal import Node
package import State
internal import Telemetry

/// The admin socket requests of `conclave cluster pods`, sent within a ``ClusterRequest``.
package enum PodsRequest: Codable, Sendable {
    /// The response body is a ``TrustedPods``.
    case show
    case trust(PodTrust)
    /// The node verifies the token, which was read from `file`, with keys that it fetches from the issuer. The response
    /// body is a ``TrustedPods``.
    case trustByFetchedKeys(issuer: String, token: String, file: String)
    case distrust
}

/// Tells operators which pods may join. All members are nil if no pod may.
struct TrustedPods: Codable, Sendable {
    var issuer: String?
    var audience: String?
    var serviceAccount: String?
    /// IDs of the issuer's keys, if the operator supplied the keys.
    var keys: [String]?
    /// True if nodes fetch the issuer's keys; otherwise nil, never false.
    var keysFetched: Bool?

    init(_ trust: PodTrust?) {
        guard let trust else { return }
        issuer = trust.issuer
        audience = trust.audience
        serviceAccount = trust.subject
        keys = try? JSONWebKeySet(trust.keySet).keyIDs
        keysFetched = trust.usesFetchedKeys ? true : nil
    }
}

extension PodTrust {
    /// Verifies the token's signature, then trusts its issuer, audience and service account.
    init(matching token: WebIdentityToken, of file: String, verifiedWith keys: JSONWebKeySet) throws(CommandFailure) {
        let identity: WebIdentity
        do { identity = try token.verify(by: keys, audiences: [token.audience]) } catch {
            throw Self.failure(error, of: file)
        }
        guard identity.pod != nil else { throw Self.failure(.missingClaim("kubernetes.io"), of: file) }
        self.init(issuer: identity.issuer, audience: identity.audience, subject: identity.subject, keySet: keys.json)
    }

    static func parseToken(_ text: String, of file: String) throws(CommandFailure) -> WebIdentityToken {
        do { return try WebIdentityToken(text, now: WallClock.seconds) } catch { throw failure(error, of: file) }
    }

    private static func failure(_ error: WebIdentityFailure, of file: String) -> CommandFailure {
        let reason = error == .unknownKey || error == .invalid ? "none of the given keys has signed it" : error.message
        return CommandFailure(description: "'\(file)' is no token that a pod can join with: \(reason)")
    }
}

extension ClusterCommands {
    /// `conclave cluster pods`: lets Kubernetes pods join without an operator.
    struct Pods: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "pods",
            abstract: "Let pods join by the tokens of their service account, or show whose pods may.",
            subcommands: [Show.self, Trust.self, Distrust.self], defaultSubcommand: Show.self)

        struct Show: AsyncParsableCommand {
            static let configuration = CommandConfiguration(
                commandName: "show", abstract: "Show whose pods may join.",
                discussion: "Example:\n  conclave cluster pods show --data-dir /var/lib/conclave")
            @OptionGroup var node: LocalNodeOptions

            func run() async throws {
                let answer = try node.sendRequest(ClusterRequest.pods(.show))
                if node.format == .json { return FileHandles.print(answer) }
                let decoder = JSONDecoder()
                decoder.keyDecodingStrategy = .convertFromSnakeCase
                let pods = try decoder.decode(TrustedPods.self, from: answer.withUnsafeBytes { Data($0) })
                guard let issuer = pods.issuer, let account = pods.serviceAccount, let audience = pods.audience else {
                    return FileHandles.print("No pod may join by its token.\n")
                }
                FileHandles.print(
                    """
                    Pods join by tokens of
                      service account  \(account)
                      audience         \(audience)
                      issuer           \(issuer)
                      signed by        \(pods.keys?.joined(separator: ", ") ?? "the keys that 'conclave provider list' shows")

                    """)
            }
        }

        struct Trust: AsyncParsableCommand {
            static let configuration = CommandConfiguration(
                commandName: "trust", abstract: "Let the pods of a service account join.",
                discussion: """
                    Run this in a pod that is a node. The command reads that pod's token: other pods may join from then on if they have a token of the same issuer, \
                    audience and service account. Without a key set, nodes fetch the issuer's keys: run 'conclave provider allow' first.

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

            func run() async throws {
                guard
                    let file = identityFile
                        ?? EnvironmentVariables.text(EnvironmentVariables.name(of: "join-identity-file"))
                else {
                    throw CommandFailure(
                        description: "no token of a pod: run this in a pod that is a node, or give --identity-file")
                }
                let text = try PrivateFile.readText(file).unwipedString
                let keySet = try keys.map { try JSONWebKeySet.read($0) }
                let token = try PodTrust.parseToken(text, of: file)
                let subject: String
                if let keySet {
                    let trust = try PodTrust(matching: token, of: file, verifiedWith: keySet)
                    _ = try node.sendRequest(ClusterRequest.pods(.trust(trust)))
                    subject = trust.subject
                } else {
                    let answer = try node.sendRequest(
                        ClusterRequest.pods(.trustByFetchedKeys(issuer: token.issuer, token: text, file: file)))
                    subject = try JSONText.value(TrustedPods.self, from: answer).serviceAccount ?? ""
                }
                node.printSuccess("Pods of \(subject) can join.")
            }
        }

        struct Distrust: AsyncParsableCommand {
            static let configuration = CommandConfiguration(
                commandName: "distrust",
                abstract: "Stop letting pods join by their tokens. Pods that have joined stay.",
                discussion: "Example:\n  conclave cluster pods distrust --data-dir /var/lib/conclave")
            @OptionGroup var node: LocalNodeOptions

            func run() async throws {
                _ = try node.sendRequest(ClusterRequest.pods(.distrust))
                node.printSuccess("No pod can join by its token any more.")
            }
        }
    }
}
