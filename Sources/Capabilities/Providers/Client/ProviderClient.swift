package import Crypto
internal import Encodings
internal import HTTPClient
package import JSON
internal import Keyring
internal import NIOCore
internal import TLS

/// An identity provider's HTTP response. It is never a redirect.
package struct ProviderResponse: Sendable {
    package let status: Int
    package let body: SecretBytes

    /// Nil unless the body is a JSON object.
    package var json: JSONValue? { (try? JSONReader.read(body.bytes)).flatMap { $0.kind == .object ? $0 : nil } }
}

/// The only way in which a node calls an identity provider: HTTPS to an address that its rule allows, one request per
/// connection, and no redirects.
struct ProviderClient: Sendable {
    /// The timeout for a whole request, from DNS lookup to the last byte. AWS allows providers the same time.
    static let timeoutSeconds: Int64 = 5
    static let responseByteCountMax = 256 << 10

    let rule: ProviderRule

    /// Fetches a document that the provider publishes: its discovery document or its key set.
    func document(at url: String) async throws(ProviderFailure) -> String {
        let answer = try await send(to: url, authorization: try bearerToken().map { "Bearer \($0)" }, form: nil)
        guard answer.status == 200 else {
            let advice =
                answer.status == 401 || answer.status == 403
                ? "; it needs a token that it accepts, in --token-file" : ""
            throw ProviderFailure(
                .badAnswer, "\(url) answers with status \(answer.status)\(advice)",
                isDiscoveryNotFound: answer.status == 404 && url == rule.discoveryURL)
        }
        return answer.body.unwipedString
    }

    /// Sends a POST if there is a form, and otherwise a GET.
    func send(to text: String, authorization: String?, form: [(name: String, value: String)]?)
        async throws(ProviderFailure) -> ProviderResponse
    {
        let url = try rule.requireAllowed(text)
        // Kubernetes answers 406 unless the type of a key set is accepted (RFC 7517, section 8.5).
        let acceptedTypes = "application/json, application/jwk-set+json"
        var headers = [
            (name: "host", value: url.endpoint.hostHeader), ("accept", acceptedTypes), ("user-agent", "conclave"),
        ]
        if let authorization {
            // An access token comes from the provider, so it may contain any characters.
            guard authorization.utf8.allSatisfy({ (0x20...0x7E).contains($0) }) else {
                throw ProviderFailure(
                    .badAnswer, "the credentials for \(text) have characters that no HTTP header can carry")
            }
            headers.append(("authorization", authorization))
        }
        if form != nil { headers.append(("content-type", "application/x-www-form-urlencoded")) }
        let body = form.map { $0.map { "\($0.name.percentEncoded)=\($0.value.percentEncoded)" }.joined(separator: "&") }
        let answer: ClientResponse
        switch await Self.withTimeout({ [headers] in try await exchange(with: url, headers: headers, body: body) }) {
        case .success(let received)?: answer = received
        case .failure(let error as ClientFailure)? where error.isResponseTooLong:
            throw ProviderFailure(.badAnswer, "\(text) answers with more than \(Self.responseByteCountMax >> 10) KiB")
        case .failure(let error)?: throw ProviderFailure(.unreachable, "\(error)")
        case nil:
            throw ProviderFailure(
                .unreachable, "no answer from \(url.endpoint.url) within \(Self.timeoutSeconds) seconds")
        }
        guard !(300..<400).contains(answer.status) else {
            throw ProviderFailure(
                .badAnswer, "\(text) answers with a redirect (status \(answer.status)), and nodes follow none")
        }
        return ProviderResponse(status: answer.status, body: answer.body)
    }

    private func exchange(with url: HTTPSURL, headers: [(name: String, value: String)], body: String?) async throws
        -> ClientResponse
    {
        let connection = try await HTTPSConnection.open(
            url.endpoint, dialing: url.endpoint.address.host,
            context: try TLSContext.apiClient(trusting: rule.authorities),
            advice: "give the provider's CA with --ca-file", responseTimeout: .seconds(2 * Self.timeoutSeconds),
            responseByteCountMax: Self.responseByteCountMax)
        do {
            try Task.checkCancellation()
            let answer =
                if let body {
                    try await connection.post(url.target, headers: headers, body: ByteBuffer(string: body))
                } else {
                    try await connection.get(url.target, headers: headers)
                }
            await connection.close()
            return answer
        } catch {
            await connection.close()
            throw error
        }
    }

    /// Returns nil on timeout. A task group is not used, because it would wait for a pending connect, which
    /// cancellation does not interrupt.
    private static func withTimeout(_ work: @escaping @Sendable () async throws -> ClientResponse) async -> Result<
        ClientResponse, any Error
    >? {
        let (results, continuation) = AsyncStream.makeStream(of: Result<ClientResponse, any Error>.self)
        let tasks = [
            Task {
                do { continuation.yield(.success(try await work())) } catch { continuation.yield(.failure(error)) }
            },
            Task {
                try? await Task.sleep(for: .seconds(timeoutSeconds))
                continuation.finish()
            },
        ]
        defer { for task in tasks { task.cancel() } }
        for await result in results { return result }
        return nil
    }

    /// Reads the token file for each request, because Kubernetes replaces it. Only a JWT is sent, so that a wrong path
    /// cannot leak another secret.
    private func bearerToken() throws(ProviderFailure) -> String? {
        guard let file = rule.tokenFile else { return nil }
        let tokens: [Substring]
        do { tokens = try PrivateFile.readText(file).unwipedString.split(whereSeparator: \.isWhitespace) } catch {
            throw ProviderFailure(.unreachable, "the node cannot read --token-file: \(error)")
        }
        guard tokens.count == 1, tokens[0].hasPrefix("eyJ"), tokens[0].split(separator: ".").count == 3 else {
            throw ProviderFailure(
                .unreachable, "'\(file)' of --token-file holds no JWT, such as the token of a service account")
        }
        return String(tokens[0])
    }
}
