internal import AWSClient
package import Crypto
internal import Encodings
package import JSON
internal import Keyring
internal import NIOCore
internal import TLS

/// What a provider has answered. It is no redirect.
package struct ProviderAnswer: Sendable {
    package let status: Int
    package let body: SecretBytes

    /// Nil unless the body is a JSON object.
    package var json: JSONValue? { (try? JSONReader.read(body.bytes)).flatMap { $0.kind == .object ? $0 : nil } }
}

/// The only way by which a node calls an identity provider: HTTPS to an address of its rule, one request on a connection, and no redirects.
struct ProviderClient: Sendable {
    /// For a whole request, from the look-up of the name to the last byte. AWS gives providers as long.
    static let patienceSeconds: Int64 = 5
    static let answerByteCountMax = 256 << 10

    let rule: ProviderRule

    /// Gets what the provider publishes: its discovery document or its keys.
    func document(at url: String) async throws(ProviderFailure) -> String {
        let answer = try await send(to: url, authorization: try bearerToken().map { "Bearer \($0)" }, form: nil)
        guard answer.status == 200 else {
            let advice = answer.status == 401 || answer.status == 403 ? "; it needs a token that it accepts, in --token-file" : ""
            throw ProviderFailure(.badAnswer, "\(url) answers with status \(answer.status)\(advice)")
        }
        return answer.body.revealed
    }

    /// POST with a form, and GET without.
    func send(to text: String, authorization: String?, form: [(name: String, value: String)]?) async throws(ProviderFailure) -> ProviderAnswer {
        let url = try rule.admit(text)
        // Kubernetes answers 406 unless the type of a key set is accepted (RFC 7517, section 8.5).
        let types = "application/json, application/jwk-set+json"
        var headers = [(name: "host", value: url.endpoint.hostHeader), ("accept", types), ("user-agent", "conclave")]
        if let authorization {
            // An access token is the provider's text.
            guard authorization.utf8.allSatisfy({ (0x20...0x7E).contains($0) }) else {
                throw ProviderFailure(.badAnswer, "the credentials for \(text) have characters that no HTTP header can carry")
            }
            headers.append(("authorization", authorization))
        }
        if form != nil { headers.append(("content-type", "application/x-www-form-urlencoded")) }
        let body = form.map { $0.map { "\($0.name.percentEncoded)=\($0.value.percentEncoded)" }.joined(separator: "&") }
        let answer: ClusterAnswer
        switch await Self.inTime({ [headers] in try await exchange(with: url, headers: headers, body: body) }) {
        case .success(let received)?: answer = received
        case .failure(let error as ClientFailure)? where error.isTooLong:
            throw ProviderFailure(.badAnswer, "\(text) answers with more than \(Self.answerByteCountMax >> 10) KiB")
        case .failure(let error)?: throw ProviderFailure(.unreachable, "\(error)")
        case nil: throw ProviderFailure(.unreachable, "no answer from \(url.endpoint.url) within \(Self.patienceSeconds) seconds")
        }
        guard !(300..<400).contains(answer.status) else {
            throw ProviderFailure(.badAnswer, "\(text) answers with a redirect (status \(answer.status)), and nodes follow none")
        }
        return ProviderAnswer(status: answer.status, body: answer.body)
    }

    private func exchange(with url: HTTPSURL, headers: [(name: String, value: String)], body: String?) async throws -> ClusterAnswer {
        let connection = try await HTTPSConnection.open(
            url.endpoint, dialing: url.endpoint.address.host, context: try TLSContext.apiClient(trusting: rule.authorities),
            advice: "give the provider's CA with --ca-file", answerTimeout: .seconds(2 * Self.patienceSeconds),
            answerByteCountMax: Self.answerByteCountMax)
        do {
            try Task.checkCancellation()
            let answer =
                if let body { try await connection.post(url.target, headers: headers, body: ByteBuffer(string: body)) } else {
                    try await connection.get(url.target, headers: headers)
                }
            await connection.close()
            return answer
        } catch {
            await connection.close()
            throw error
        }
    }

    /// Nil when the time is up. A task group would wait for a connection that is being opened, which no cancellation interrupts.
    private static func inTime(_ work: @escaping @Sendable () async throws -> ClusterAnswer) async -> Result<ClusterAnswer, any Error>? {
        let (results, first) = AsyncStream.makeStream(of: Result<ClusterAnswer, any Error>.self)
        let tasks = [
            Task {
                do { first.yield(.success(try await work())) } catch { first.yield(.failure(error)) }
            },
            Task {
                try? await Task.sleep(for: .seconds(patienceSeconds))
                first.finish()
            },
        ]
        defer { for task in tasks { task.cancel() } }
        for await result in results { return result }
        return nil
    }

    /// Read anew for each request: Kubernetes replaces the file. Only a JWT is sent, so that a wrong path gives no other secret away.
    private func bearerToken() throws(ProviderFailure) -> String? {
        guard let file = rule.tokenFile else { return nil }
        let words: [Substring]
        do { words = try PrivateFile.readText(file).revealed.split(whereSeparator: \.isWhitespace) } catch {
            throw ProviderFailure(.unreachable, "the node cannot read --token-file: \(error)")
        }
        guard words.count == 1, words[0].hasPrefix("eyJ"), words[0].split(separator: ".").count == 3 else {
            throw ProviderFailure(.unreachable, "'\(file)' of --token-file holds no JWT, such as the token of a service account")
        }
        return String(words[0])
    }
}
