internal import CommandLine
internal import Crypto
internal import Encodings
internal import HTTPClient
internal import NIOCore
internal import NIOHTTP1

/// A client for the container credentials endpoint that the agent serves. Connects only to loopback, without a proxy,
/// DNS or redirects.
package struct ContainerEndpoint: Equatable, Sendable {
    private static let scheme = "http://"
    private static let timeout = TimeAmount.seconds(10)

    let address: NodeAddress
    /// Path and query.
    let target: String

    var displayName: String { "the container endpoint \(Self.scheme)\(address)" }

    /// Returns nil if no environment variable names an endpoint.
    init?(_ environmentValue: (String) -> String?) throws(CommandFailure) {
        let advice = "conclave asks only an endpoint on loopback, such as that of 'conclave agent'"
        // In botocore, the relative URI takes precedence over the full URI.
        guard environmentValue("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") == nil else {
            throw CommandFailure(
                "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI is not supported: \(advice); unset it, or give a profile")
        }
        guard let url = environmentValue("AWS_CONTAINER_CREDENTIALS_FULL_URI") else { return nil }
        let rest = url.dropFirst(Self.scheme.count)
        let authority = String(rest.prefix { $0 != "/" && $0 != "?" })
        guard url.isVisibleASCII, url.lowercased().hasPrefix(Self.scheme),
            let address = NodeAddress(authority) ?? NodeAddress("\(authority):80"),
            LoopbackHost.isLoopback(address.host)
        else {
            throw CommandFailure(
                "AWS_CONTAINER_CREDENTIALS_FULL_URI is not like http://127.0.0.1:8445/credentials: \(advice)")
        }
        self.address = address
        let target = rest.dropFirst(authority.count).prefix { $0 != "#" }
        self.target = (target.hasPrefix("/") ? "" : "/") + target
    }

    func fetch() async throws(ClientFailure) -> SecretBytes {
        var head = HTTPRequestHead(version: .http1_1, method: .GET, uri: target, headers: ["host": address.description])
        if let token = try Self.readToken() { head.headers.add(name: "authorization", value: token) }
        let response: ClientResponse
        do {
            response = try await PlainHTTP.send(
                head, to: address, timeout: Self.timeout, responseByteCountMax: ExternalCredentials.byteCountMax)
        } catch {
            let reason = error is HTTPParserError ? "it does not speak HTTP" : ClientFailure.reason(error, advice: "")
            throw ClientFailure(
                "no answer from \(displayName): \(reason); check that the agent runs", isRetryable: true)
        }
        guard response.status == 200 else {
            let advice =
                [401, 403].contains(response.status)
                ? "check AWS_CONTAINER_AUTHORIZATION_TOKEN or its _FILE" : "see the agent's log"
            throw ClientFailure(
                "\(displayName) answers with status \(response.status); \(advice)",
                isRetryable: response.status >= 500 || response.status == 429)
        }
        return response.body
    }

    /// Rereads the token each time, since a restarted agent may write a new one.
    private static func readToken() throws(ClientFailure) -> String? {
        var token = EnvironmentVariables.text("AWS_CONTAINER_AUTHORIZATION_TOKEN")
        if let file = EnvironmentVariables.text("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE") {
            do throws(CommandFailure) { token = try TextFile.read(file).trimmed } catch {
                throw ClientFailure("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: \(error.description)", isRetryable: true)
            }
        }
        guard token?.utf8.allSatisfy({ (0x20..<0x7f).contains($0) }) ?? true else {
            throw ClientFailure("the token in AWS_CONTAINER_AUTHORIZATION_TOKEN or its _FILE must be one line of ASCII")
        }
        return token
    }
}
