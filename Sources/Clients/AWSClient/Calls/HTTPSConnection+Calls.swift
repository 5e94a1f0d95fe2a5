internal import Access
internal import Encodings
internal import FoundationEssentials
package import HTTPClient
package import JSON
package import NIOCore
internal import NIOHTTP1
internal import Telemetry

/// Signed calls in each of AWS's protocols. Request bodies are wiped after sending.
extension HTTPSConnection {
    /// Calls an operation of Secrets Manager, or of another service that speaks AWS JSON 1.1.
    ///
    /// - Parameter service: The `X-Amz-Target` prefix. Its lower-case form is the signing name, except for Parameter
    ///   Store.
    /// - Parameter write: Writes the members of the request.
    package func call(
        _ operation: String, of service: String = "secretsmanager", as credentials: AccessCredentials, region: String,
        _ write: (inout JSONWriter) -> Void
    ) async throws(ClientFailure) -> SecretsAnswer {
        let answer = try await post(
            target: "\(service).\(operation)", service: Self.signingName(of: service), body: Self.body(write),
            as: credentials, region: region)
        return SecretsAnswer(answer, to: operation, of: service)
    }

    static func signingName(of service: String) -> String {
        service == ParameterEntry.service ? "ssm" : service.lowercased()
    }

    /// Calls an AWS JSON 1.1 operation whose target prefix differs from the service name, and returns the raw response.
    package func post(
        target: String, service: String, headers: [(name: String, value: String)] = [], body: ByteBuffer,
        as credentials: AccessCredentials, region: String
    ) async throws(ClientFailure) -> ClientResponse {
        let headers = [("content-type", "application/x-amz-json-1.1"), ("x-amz-target", target)] + headers
        return try await send(.POST, headers: headers, body: body, to: service, as: credentials, region: region)
    }

    /// Calls an operation of AWS's Query protocol; unsigned without credentials.
    package func query(
        _ form: [(name: String, value: String)], of service: String, as credentials: AccessCredentials?, region: String
    ) async throws(ClientFailure) -> ClientResponse {
        let body = ByteBuffer(string: form.map { "\($0.name)=\($0.value.percentEncoded)" }.joined(separator: "&"))
        let headers = [("content-type", "application/x-www-form-urlencoded; charset=utf-8")]
        return try await send(.POST, headers: headers, body: body, to: service, as: credentials, region: region)
    }

    /// Sends an arbitrary request, adding `host` and the signature headers. The request is unsigned if `credentials` is
    /// nil.
    ///
    /// - Parameters:
    ///   - path: Percent-encoded.
    ///   - query: Percent-encoded, without the question mark.
    func send(
        _ method: HTTPMethod, path: String = "/", query: String = "", headers: [(name: String, value: String)] = [],
        body: ByteBuffer,
        to service: String, as credentials: AccessCredentials?, region: String
    ) async throws(ClientFailure) -> ClientResponse {
        var headers = [(name: "host", value: endpoint.hostHeader)] + headers
        if let credentials {
            if let token = credentials.sessionToken { headers.append(("x-amz-security-token", token)) }
            let signer = RequestSigner(
                accessKeyID: credentials.accessKeyID, secret: credentials.secret, region: region, service: service)
            headers += signer.sign(
                method: method.rawValue, path: path, query: query, headers: headers, body: body.readableBytesSpan,
                now: WallClock.milliseconds)
        }
        // An object store's STS may be behind a firewall that rejects requests without a User-Agent. The header is
        // unsigned, since proxies change it.
        if service == "sts" { headers.append(("user-agent", "conclave")) }
        // With this header of AWS's SDKs, a node that has fallen behind skips the request once the client has left.
        headers.append(("amz-sdk-invocation-id", UUID().uuidString.lowercased()))
        let answer = try await send(method, query.isEmpty ? path : "\(path)?\(query)", headers: headers, body: body)
        if let refusal = credentials?.rejectionMessage, answer.rejectsSession { throw ClientFailure(refusal: refusal) }
        return answer
    }

    static func body(_ write: (inout JSONWriter) -> Void) -> ByteBuffer {
        var json = JSONWriter()
        json.object(write)
        return json.finish()
    }
}
