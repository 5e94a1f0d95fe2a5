internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Encodings
internal import HTTPClient
internal import JSON
internal import NIOCore
internal import TLS
internal import Telemetry
internal import Webhooks

/// Posts an event to an HTTPS endpoint, signed according to Standard Webhooks. The keys are secrets read with the
/// function's role, so one function cannot use another's keys.
struct URLFunction: Sendable {
    private static let keyBytesMin = 24

    let cluster: APIClient
    let allowedHosts: AllowedHosts
    let trustFile: String?

    func run(_ invocation: ClaimedInvocation) async throws -> FunctionOutcome {
        guard let url = invocation.environmentVariables["URL"].flatMap(HTTPSURL.init) else {
            throw FunctionFailure.configuration(
                "The function's variable URL is not an address like https://rotate.example.org/path.")
        }
        guard allowedHosts.allows(url.endpoint.address) else {
            throw FunctionFailure(
                "URL.NotAllowed",
                "The runner may not call this host; start it with --allow-url-host \(url.endpoint.address).")
        }
        let secrets = FunctionSecretsClient(cluster: cluster, credentials: invocation.credentials)
        let headers = try headers(invocation, url, key: try await signingKey(invocation, secrets))
        let context = try await tlsContext(invocation, secrets)
        do {
            // The timeout is longer than the invocation's, so that the invocation's deadline fires first.
            let connection = try await AddressGuard.connect(
                to: url.endpoint, context: context, responseTimeout: .seconds(Int64(invocation.timeoutSeconds) + 5))
            let answer = try await connection.post(
                url.target, headers: headers, body: ByteBuffer(string: invocation.payload))
            await connection.close()
            return Self.outcome(answer)
        } catch let failure as AddressGuard.Failure {
            let code = if case .forbidden = failure { "URL.NotAllowed" } else { "URL.Unreachable" }
            throw FunctionFailure(code, "\(failure).")
        } catch let failure as ClientFailure {
            let certificateMessage = failure.certificateError.map {
                "The certificate of \(url.endpoint.url) is not trusted (\($0)); see the runner's --trust-file."
            }
            throw FunctionFailure("URL.Unreachable", certificateMessage ?? "There is \(failure).")
        }
    }

    private func headers(_ invocation: ClaimedInvocation, _ url: HTTPSURL, key: HMACKey) throws -> [(
        name: String, value: String
    )] {
        var headers = StandardWebhook.headers(
            to: url.endpoint, id: invocation.id, time: WallClock.seconds, body: invocation.payload, key: key)
        if try invocation.boolVariable("SEND_CREDENTIALS") == true {
            let credentials = invocation.credentials
            headers += [
                ("conclave-access-key-id", credentials.accessKeyID),
                ("conclave-secret-access-key", credentials.secret.unwipedString),
                ("conclave-session-token", credentials.sessionToken ?? ""),
            ]
        }
        return headers
    }

    private func signingKey(_ invocation: ClaimedInvocation, _ secrets: FunctionSecretsClient) async throws -> HMACKey {
        guard let name = invocation.environmentVariables["SIGNING_SECRET"] else {
            throw FunctionFailure.configuration(
                "The function has no variable SIGNING_SECRET, the name of the secret that signs its events.")
        }
        let displayName = "The secret that SIGNING_SECRET names"
        let value = try await secrets.currentValue(of: name, called: displayName)
        let prefix = StandardWebhook.keyPrefix
        let isEncoded = value.withUnsafeBytes { $0.starts(with: prefix.utf8) }
        let key = isEncoded ? Base64.decode(value.bytes.extracting(droppingFirst: prefix.utf8.count)) : value
        guard let key, key.count >= Self.keyBytesMin else {
            throw FunctionFailure.configuration(
                "\(displayName) needs \(Self.keyBytesMin) bytes or more, as they are or in base64 after \(prefix)."
            )
        }
        return HMACKey(key)
    }

    private func tlsContext(_ invocation: ClaimedInvocation, _ secrets: FunctionSecretsClient) async throws
        -> TLSContext
    {
        let caCertificates = try trustFile.map { try TextFile.readPEM($0) }
        guard let name = invocation.environmentVariables["CLIENT_CERTIFICATE_SECRET"] else {
            return try TLSContext.apiClient(trusting: caCertificates)
        }
        let displayName = "The secret that CLIENT_CERTIFICATE_SECRET names"
        let value = try await secrets.currentObject(of: name, called: displayName)
        guard let certificate = value.string("certificate"), let key = value.secret("key"),
            let context = try? TLSContext.apiClient(
                trusting: caCertificates, credential: Credential(certificatePEM: certificate, privateKeyPEM: key))
        else { throw FunctionFailure.configuration("\(displayName) needs a 'certificate' and its 'key', both in PEM.") }
        return context
    }

    private static func outcome(_ answer: ClientResponse) -> FunctionOutcome {
        switch answer.status {
        case 200..<300:
            return answer.body.withUnsafeBytes {
                FunctionOutcome(answer: $0.isEmpty ? Array("null".utf8) : Array($0), isError: false)
            }
        case 300..<400:
            return FunctionOutcome(
                FunctionFailure(
                    "URL.Status", "The endpoint answers with status \(answer.status), and no redirect is followed."))
        case _ where SecretObject(answer.body)?.secret("errorMessage") != nil:
            return answer.body.withUnsafeBytes { FunctionOutcome(answer: $0, isError: true) }
        default:
            return FunctionOutcome(FunctionFailure("URL.Status", "The endpoint answers with status \(answer.status)."))
        }
    }
}
