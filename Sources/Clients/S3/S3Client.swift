internal import AWSClient
internal import Access
internal import CommandLine
internal import Crypto
internal import Encodings
internal import FoundationEssentials
internal import HTTPClient
internal import NIOCore
internal import NIOHTTP1
internal import Processes
internal import Synchronization
internal import Telemetry

/// Sends signed requests to one bucket. Does not follow redirects. Thread-safe.
final class S3Client: Sendable {
    struct Request {
        let method: HTTPMethod
        /// Nil for the bucket itself.
        var key: String?
        var query: [(name: String, value: String)] = []
        var headers: [(name: String, value: String)] = []
        var body: [UInt8] = []
        var createsObject = false
        /// Whether the request makes an object visible, so that a bucket's policy may require `If-None-Match`.
        var completesObject = false
        /// Maximum attempts while the failure is retryable. Unless it is 1, a read also waits out throttling.
        var attemptsMax = 3
    }

    /// Allows a whole part to be transferred over a link as slow as 70 kB/s.
    private static let responseTimeout = TimeAmount.seconds(120)
    /// Role credentials are renewed this long before they expire.
    private static let renewalLeadSeconds: Int64 = 300

    private static let idleConnectionsMax = 8
    /// How long a throttled read is retried. Writers have retry loops of their own.
    private static let throttlingTimeout = Duration.seconds(120)

    private let settings: S3Settings
    private let endpoint: APIEndpoint
    private let bucketPath: String
    private let idleConnections = Mutex<[HTTPSConnection]>([])
    /// Cached role credentials. A user's key is reread for each request instead, so that its file can be replaced.
    private let roleCredentials = Mutex<AccessCredentials?>(nil)
    /// Whether the bucket has accepted a write only with `If-None-Match`. Some stores refuse that header.
    private let requiresConditionalWrites = Atomic(false)

    init(bucket: String, _ settings: S3Settings) {
        self.settings = settings
        (endpoint, bucketPath) = settings.location(of: bucket)
    }

    /// - Returns: A successful response; error responses are thrown.
    func send(_ request: Request) async throws -> ClientResponse {
        guard request.completesObject else { return try await sendWithRetries(request) }
        var conditional = request
        conditional.headers.append(("if-none-match", "*"))
        if requiresConditionalWrites.load(ordering: .relaxed) { return try await sendWithRetries(conditional) }
        do { return try await sendWithRetries(request) } catch let denial as ClientFailure
            where denial.code == "AccessDenied"
        {
            conditional.attemptsMax = 1
            guard let answer = try? await sendWithRetries(conditional) else { throw denial }
            requiresConditionalWrites.store(true, ordering: .relaxed)
            return answer
        }
    }

    private func sendWithRetries(_ request: Request) async throws -> ClientResponse {
        let waitsOutThrottling = request.method == .GET && request.attemptsMax > 1
        let deadline = ContinuousClock.now + Self.throttlingTimeout
        var attempt = 1
        while true {
            do {
                let answer = try await sendOnce(request, as: try await credentials())
                guard let refusal = Self.refusal(in: answer, to: request.method) else { return answer }
                // The store may have ended the session early.
                if [400, 403].contains(answer.status) { roleCredentials.withLock { $0 = nil } }
                throw refusal
            } catch let failure as ClientFailure {
                try Task.checkCancellation()
                let mayRetry =
                    attempt < request.attemptsMax || waitsOutThrottling && failure.isThrottling && .now < deadline
                guard failure.isRetryable, failure.certificateError == nil, mayRetry else {
                    throw failure
                }
            }
            try await Task.sleep(for: .milliseconds(250 << min(attempt, 4)))
            attempt += 1
        }
    }

    /// The error for a 200 response that is missing a field that S3 always returns.
    var notS3Failure: ClientFailure {
        ClientFailure("\(endpoint.url) does not answer as S3 does; check s3-endpoint-url")
    }

    private func credentials() async throws -> AccessCredentials {
        if let cachedCredentials = roleCredentials.withLock({ $0 }),
            cachedCredentials.isValid(at: WallClock.seconds + Self.renewalLeadSeconds)
        {
            return cachedCredentials
        }
        var fetcher = CredentialsFetcher(settings: settings.credentialSettings)
        fetcher.serverName = "STS at \(settings.credentialSettings.endpoint.url)"
        fetcher.unknownCAAdvice = settings.tls.unknownCAAdvice
        let fetched = try await fetcher.fetch()
        if settings.credentialSettings.roleARN != nil { roleCredentials.withLock { $0 = fetched } }
        return fetched
    }

    private func sendOnce(_ request: Request, as credentials: AccessCredentials) async throws -> ClientResponse {
        let path = request.key.map { "\(bucketPath)/\($0)" } ?? (bucketPath.isEmpty ? "/" : bucketPath)
        let query = request.query.map { "\($0.name)=\($0.value.percentEncoded)" }.joined(separator: "&")
        let headers = try await runBlocking { self.headers(of: request, path: path, query: query, as: credentials) }
        let segments = path.utf8.split(separator: UInt8(ascii: "/")).map {
            String(decoding: $0, as: UTF8.self).percentEncoded
        }
        let target = "/" + segments.joined(separator: "/") + (query.isEmpty ? "" : "?\(query)")
        func send(on connection: HTTPSConnection) async throws -> ClientResponse {
            let answer = try await connection.send(
                request.method, target, headers: headers, body: ByteBuffer(bytes: request.body))
            // A store may reject a request before reading its body, which leaves the connection unusable.
            let connectionToClose: HTTPSConnection? = idleConnections.withLock {
                guard answer.status < 300 else { return connection }
                $0.append(connection)
                return $0.count > Self.idleConnectionsMax ? $0.removeFirst() : nil
            }
            await connectionToClose?.close()
            return answer
        }
        // The store may be closing the idle connection, so fall back to a new one on failure.
        if let reusedConnection = idleConnections.withLock({ $0.popLast() }), reusedConnection.isOpen,
            let answer = try? await send(on: reusedConnection)
        {
            return answer
        }
        try Task.checkCancellation()
        return try await send(
            on: try await HTTPSConnection.open(
                endpoint, tls: settings.tls, responseTimeout: Self.responseTimeout,
                responseByteCountMax: S3Folder.partByteCount))
    }

    /// - Parameter path: Not encoded. The signer encodes it once, which is how S3 signs; other services encode twice.
    private func headers(of request: Request, path: String, query: String, as credentials: AccessCredentials) -> [(
        name: String, value: String
    )] {
        let body = request.body
        var headers =
            request.headers + [
                ("host", endpoint.hostHeader), ("x-amz-content-sha256", SHA256.hash(body.span.bytes).hex),
            ]
        if request.method == .PUT, let md5 = MD5.hash(body.span.bytes) {
            headers.append(("content-md5", Data(md5).base64EncodedString()))
        }
        if request.createsObject { headers += settings.encryptionHeaders }
        if let token = credentials.sessionToken { headers.append(("x-amz-security-token", token)) }
        let signer = RequestSigner(
            accessKeyID: credentials.accessKeyID, secret: credentials.secret, region: settings.region, service: "s3")
        // The User-Agent is unsigned, since proxies change it. Some firewalls reject requests without one.
        return headers + [("user-agent", "conclave")]
            + signer.sign(
                method: request.method.rawValue, path: path, query: query, headers: headers, body: body.span.bytes,
                now: WallClock.milliseconds)
    }

    /// Returns nil on success. CompleteMultipartUpload sends its status before it knows the result, so its errors may
    /// come with a 200.
    static func refusal(in answer: ClientResponse, to method: HTTPMethod) -> ClientFailure? {
        let document = XMLAnswer(body: answer.body)
        if answer.status == 200, method == .POST, answer.body.withUnsafeBytes({ $0.allSatisfy { $0 <= 0x20 } }) {
            var failure = ClientFailure("the store ended its answer before it had a result")
            failure.isRetryable = true
            return failure
        }
        guard !(200..<300).contains(answer.status) || (method == .POST && document.text("Code") != nil) else {
            return nil
        }
        let code = document.text("Code").map { String($0.prefix(64)).asOneLine }
        let advice: String? =
            switch code {
            case "NoSuchBucket": "create the bucket, or correct the address"
            case "InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "ExpiredToken":
                "check the credentials for S3"
            case "AccessDenied"
            where document.text("Message")?.contains("explicit deny in a resource-based policy") == true:
                "check the bucket's policy; if it requires encryption, set s3-server-side-encryption or s3-kms-key-id"
            case "AccessDenied": "check the credentials for S3, and their rights on the bucket"
            case "SecondLevelDomainForbidden", "PathStyleDomainForbidden": "set s3-addressing-style to virtual"
            case "PermanentRedirect", "AuthorizationHeaderMalformed", "IllegalLocationConstraintException":
                "set s3-region to the bucket's region"
            case "InvalidObjectState":
                "the object is archived: retrieve it first, as with 'aws s3api restore-object', and exempt this prefix "
                    + "from the bucket's archiving rules"
            case "RequestTimeTooSkewed": "check the clock of this machine"
            default: nil
            }
        let message = document.text("Message").map {
            String($0.prefix(1_000).dropLast($0.hasSuffix(".") ? 1 : 0)).asOneLine
        }
        let detail = [message, advice].compactMap(\.self).joined(separator: "; ")
        var failure = ClientFailure(
            status: answer.status, code: code, message: detail.isEmpty ? nil : detail, from: "the store")
        let retryableCodes = [
            "InternalError", "ServiceUnavailable", "SlowDown", "RequestTimeout", "BadDigest",
            "XAmzContentSHA256Mismatch", "ConditionalRequestConflict",
        ]
        if let code, retryableCodes.contains(code) { failure.isRetryable = true }
        return failure
    }
}
