internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Encodings
internal import FoundationEssentials
internal import HTTPClient
internal import JSON
internal import NIOCore
internal import Processes
internal import TLS
internal import Telemetry

/// Posts an event to an HTTPS endpoint, signed according to Standard Webhooks. The keys are secrets read with the
/// function's role, so one function cannot use another's keys.
struct URLFunction: Sendable {
    private static let keyPrefix = "whsec_"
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
            let connection = try await connect(url, context, invocation)
            let answer = try await connection.post(
                url.target, headers: headers, body: ByteBuffer(string: invocation.payload))
            await connection.close()
            return Self.outcome(answer)
        } catch let failure as ClientFailure {
            let certificateMessage = failure.certificateError.map {
                "The certificate of \(url.endpoint.url) is not trusted (\($0)); see the runner's --trust-file."
            }
            throw FunctionFailure("URL.Unreachable", certificateMessage ?? "There is \(failure).")
        }
    }

    /// Connects to exactly the addresses that were checked, since a second DNS lookup could return different ones.
    private func connect(_ url: HTTPSURL, _ context: TLSContext, _ invocation: ClaimedInvocation) async throws
        -> HTTPSConnection
    {
        let host = url.endpoint.address.host
        var failure: any Error = FunctionFailure(
            "URL.NotAllowed", "\(host) leads to a loopback, link-local or reserved address.")
        for address in try await runBlocking({ try url.resolve() }) where AllowedHosts.canConnect(address, for: host) {
            try Task.checkCancellation()
            do {
                // Longer than the invocation's timeout, so that the invocation's deadline fires first.
                let timeout = TimeAmount.seconds(Int64(invocation.timeoutSeconds) + 5)
                return try await HTTPSConnection.open(
                    url.endpoint, dialing: address, context: context, responseTimeout: timeout)
            } catch { failure = error }
        }
        throw failure
    }

    private func headers(_ invocation: ClaimedInvocation, _ url: HTTPSURL, key: HMACKey) throws -> [(
        name: String, value: String
    )] {
        let time = WallClock.seconds
        let signedContent = SecretBytes(utf8: "\(invocation.id).\(time).\(invocation.payload)")
        var headers: [(name: String, value: String)] = [
            ("host", url.endpoint.hostHeader), ("content-type", "application/json"),
            ("user-agent", "conclave/\(Release.version)"),
            ("webhook-id", invocation.id), ("webhook-timestamp", "\(time)"),
            ("webhook-signature", "v1," + Data(key.authenticate(signedContent.bytes).bytes).base64EncodedString()),
        ]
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
        let isEncoded = value.withUnsafeBytes { $0.starts(with: Self.keyPrefix.utf8) }
        let key = isEncoded ? Base64.decode(value.bytes.extracting(droppingFirst: Self.keyPrefix.utf8.count)) : value
        guard let key, key.count >= Self.keyBytesMin else {
            throw FunctionFailure.configuration(
                "\(displayName) needs \(Self.keyBytesMin) bytes or more, as they are or in base64 after \(Self.keyPrefix)."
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
