internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Encodings
internal import HTTPClient
internal import JSON
internal import NIOCore

/// Reads from the HTTP API of Vault or OpenBao with one token.
struct VaultClient {
    private static let redirectsMax = 5
    private static let redirectStatuses: Set<Int> = [301, 302, 303, 307, 308]

    let address: VaultAddress
    private let failover: Failover
    private let headers: [(name: String, value: String)]

    init(at address: VaultAddress, tls: ClientTLS, token: String, namespace: String?) {
        self.address = address
        failover = Failover(tls: tls)
        var headers: [(name: String, value: String)] = [("x-vault-request", "true"), ("x-vault-token", token)]
        if let namespace { headers.append(("x-vault-namespace", namespace)) }
        self.headers = headers
    }

    /// Builds the TLS settings from the environment variables of the Vault CLI.
    static func tls(caPath: String?, variable: (String) -> String?) throws(CommandFailure) -> ClientTLS {
        var tls = ClientTLS(
            caPath: caPath ?? variable("VAULT_CACERT") ?? variable("VAULT_CAPATH"),
            unknownCAAdvice: "give Vault's authority with --from-ca-bundle, VAULT_CACERT or VAULT_CAPATH"
                + (variable("VAULT_SKIP_VERIFY") == nil ? "" : "; the import ignores VAULT_SKIP_VERIFY"))
        let certificate = variable("VAULT_CLIENT_CERT")
        let key = variable("VAULT_CLIENT_KEY")
        guard (certificate == nil) == (key == nil) else {
            throw CommandFailure(
                "a client certificate needs both VAULT_CLIENT_CERT and VAULT_CLIENT_KEY; set the other one, too")
        }
        if let certificate, let key { tls.clientCertificate = (certificate, key) }
        return tls
    }

    /// Sends a GET and follows redirects. As in the Vault CLI, each request starts at the configured address, since the
    /// active node may have changed.
    ///
    /// - Parameter path: The unencoded path below `/v1/`.
    /// - Throws: ``ClientFailure`` for errors that would affect other paths too.
    func get(_ path: String, query: String = "") async throws(ClientFailure) -> VaultAnswer {
        let segments = path.split(separator: "/", omittingEmptySubsequences: false)
        let resource = "/v1/" + segments.map(\.percentEncoded).joined(separator: "/")
        var target = address
        for _ in 0...Self.redirectsMax {
            let answer: ClientResponse
            do throws(ClientFailure) { answer = try await send(target.endpoint, target.path + resource + query) } catch
            {
                guard error.isResponseTooLong else { throw error }
                return VaultAnswer(unusable: "the answer is larger than \(Failover.responseMebibytesMax) MiB")
            }
            guard Self.redirectStatuses.contains(answer.status), let location = answer.location else {
                return VaultAnswer(answer)
            }
            guard let next = try target.redirected(to: location, for: resource) else {
                return VaultAnswer(unusable: "the request is redirected to another path")
            }
            target = next
        }
        throw ClientFailure(
            "\(address.url) redirects more than \(Self.redirectsMax) times, last to \(target.url); give the address of the active node"
        )
    }

    private func send(_ endpoint: APIEndpoint, _ uri: String) async throws(ClientFailure) -> ClientResponse {
        let headers = [(name: "host", value: endpoint.hostHeader)] + self.headers
        return try await RetryPolicy.bulk.run { () async throws(ClientFailure) in
            try await failover.send(to: [endpoint], isIdempotent: true, timeout: .seconds(20)) {
                connection async throws(ClientFailure) in
                let answer = try await connection.get(uri, headers: headers)
                // 412: a replica has not caught up yet.
                guard answer.status < 500, answer.status != 412 else {
                    throw ClientFailure(unavailable: endpoint, refusal: VaultAnswer(answer).refusal)
                }
                return answer
            }
        }
    }
}

/// A response from Vault. Every string in it is parsed as a secret.
struct VaultAnswer {
    private let status: Int?
    private var body: JSONValue?
    /// The reason that the response could not be parsed or used.
    private var failureReason: String?

    init(_ answer: ClientResponse) {
        status = answer.status
        var limits = JSONLimits()
        limits.values = 1_000_000
        limits.depth = 100
        limits.numberBytes = 65_536
        do throws(JSONError) { body = try JSONReader.readSecret(answer.body.bytes, limits: limits) } catch {
            guard answer.status == 200 else { return }
            failureReason =
                limits.sentence(for: error).map { "t" + $0.dropFirst().dropLast() }
                ?? "the answer is not valid JSON (\(error.reason.rawValue)); is the address that of Vault's API?"
        }
    }

    init(unusable reason: String) {
        status = nil
        failureReason = reason
    }

    /// The `data` member of a successful response.
    var data: JSONValue? { status == 200 ? body?["data"] : nil }

    /// Whether Vault itself reports that nothing is at the path. A 404 from a proxy, or for a path without an engine,
    /// has a different body.
    var isAbsent: Bool {
        guard status == 404 else { return false }
        if case .array(let errors)? = body?["errors"] { return errors.isEmpty }
        return body?["data"]?["metadata"] != nil
    }

    var refusal: String {
        guard case .array(let errors)? = body?["errors"], !errors.isEmpty else {
            return failureReason ?? "status \(status ?? 0)"
        }
        return errors.compactMap(\.plainText).joined(separator: "; ").split(whereSeparator: \.isWhitespace).joined(
            separator: " ")
    }

    /// Whether nothing is at the path, or the token is not allowed to see it.
    var isAbsentOrDenied: Bool { status == 404 || isDenied }
    var isDenied: Bool { status == 403 }
}

extension JSONValue {
    /// Reveals a string that was parsed as a secret but is not one.
    var plainText: String? {
        if case .secret(let text) = self { text.unwipedString } else { nil }
    }
}
