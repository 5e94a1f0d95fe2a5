package import Crypto
internal import Encodings
package import HTTPClient
package import JSON
internal import NIOCore
package import NIOHTTP1

/// Calls in each service's protocol.
extension APIClient {
    static let callerIdentityForm = [(name: "Action", value: "GetCallerIdentity"), ("Version", "2011-06-15")]
    private static let staleReadHeaders = [(name: "x-conclave-consistency", value: "stale")]
    /// How late the response to a long poll may be, unless ``responseTimeout`` is set. Outlasts an election.
    private static let longPollGracePeriod = TimeAmount.seconds(3)

    /// Whether an operation changes nothing and carries no value. An operation that is not listed counts as a write.
    static func isRead(_ operation: String) -> Bool {
        ["Get", "BatchGet", "List", "Describe", "Search"].contains { operation.hasPrefix($0) }
            || ["CompareSecretAccess", "ExplainAccess", "LookupEvents", "PlanAccessGrants", "WatchSecrets"].contains(
                operation)
    }

    /// Whether an operation is always safe to repeat. Callers give CreateSecret and PutSecretValue a
    /// `ClientRequestToken`.
    private static func isAlwaysIdempotent(_ operation: String) -> Bool {
        ["Get", "List", "Describe", "Search"].contains { operation.hasPrefix($0) }
            || ["CreateSecret", "PutSecretValue", "RestoreSecret", "LabelParameterVersion"].contains(operation)
    }

    /// Calls an AWS JSON 1.1 operation.
    ///
    /// - Parameters:
    ///   - service: The `X-Amz-Target` prefix.
    ///   - isIdempotent: Marks a write as safe to repeat. Reads and writes with a request token need no mark.
    ///   - write: Writes the request's members. Must write the same on every attempt.
    /// - Returns: The response, which may be a refusal.
    package func call(
        _ operation: String, of service: String = "secretsmanager", isIdempotent: Bool = false,
        _ write: (inout JSONWriter) -> Void
    ) async throws(ClientFailure) -> SecretsAnswer {
        let name = HTTPSConnection.signingName(of: service)
        let isIdempotent = isIdempotent || Self.isAlwaysIdempotent(operation)
        // Writes go only to a server that has passed the ``ClusterCheck``, so AWS never gets the member.
        let loginRule = LoginRule.operations.contains(operation) ? loginRule : nil
        func send(by client: APIClient, headers: [(name: String, value: String)] = []) async throws(ClientFailure)
            -> SecretsAnswer
        {
            let response = try await client.send(to: name, isIdempotent: isIdempotent, isRead: Self.isRead(operation)) {
                connection, credentials async throws(ClientFailure) in
                try await connection.post(
                    target: "\(service).\(operation)", service: name, headers: headers,
                    body: HTTPSConnection.body { json in
                        write(&json)
                        json.member("Login", ifPresent: loginRule?.rawValue)
                    }, as: credentials, region: settings.region)
            }
            return SecretsAnswer(response, to: operation, of: service)
        }
        guard let onOutdatedRead, isIdempotent else { return try await send(by: self) }
        // Asks each node once first, since retries cannot outlast this refusal.
        var singleRound = self
        singleRound.retryPolicy = .once
        do throws(ClientFailure) { return try await send(by: singleRound) } catch {
            guard let busy = error.busy, ErrorPhrase.outdatedData.occurs(in: SecretsAnswer(busy.response).message)
            else {
                return try await send(by: self)
            }
            onOutdatedRead()
            return try await send(by: self, headers: Self.staleReadHeaders)
        }
    }

    /// Calls an operation of the Conclave service whose members are all text, and throws its refusal.
    package func callConclave(_ operation: String, _ members: [String: String?]) async throws -> JSONValue {
        try await call(operation, of: "Conclave") { json in
            for case (let name, let text?) in members {
                json.name(name)
                json.string(text)
            }
        }.successBody()
    }

    /// Calls a read of the Conclave service that waits for changes. Only the first attempt waits, so that a second hung
    /// node is abandoned within seconds. An attempt that does not wait has the usual timeout, which a busy node needs.
    ///
    /// - Parameter extendedWaitSeconds: For this long, the node may send heartbeats instead of an empty response. The
    ///   call never outlasts the time for which its connection may be reused.
    package func longPoll(
        _ operation: String, waitSeconds: Int64, extendedWaitSeconds: Int64, _ write: (inout JSONWriter) -> Void
    ) async throws(ClientFailure) -> SecretsAnswer {
        var waitSeconds = waitSeconds
        let gracePeriod = responseTimeout ?? Self.longPollGracePeriod
        let response = try await send(to: "conclave", isIdempotent: true, isRead: true) {
            connection, credentials async throws(ClientFailure) in
            defer { waitSeconds = 0 }
            var connection = connection
            if waitSeconds > 0 { connection.responseTimeout = .seconds(waitSeconds) + gracePeriod }
            let extendedWaitSeconds = min(extendedWaitSeconds, failover.reuseSecondsLeft(of: connection))
            connection.acceptsHeartbeats = waitSeconds > 0 && extendedWaitSeconds > waitSeconds
            let body = HTTPSConnection.body { json in
                write(&json)
                json.member("WaitSeconds", waitSeconds)
                if connection.acceptsHeartbeats { json.member("ExtendedWaitSeconds", extendedWaitSeconds) }
            }
            return try await connection.post(
                target: "Conclave.\(operation)", service: "conclave", body: body, as: credentials,
                region: settings.region)
        }
        return SecretsAnswer(response)
    }

    /// Sends an admin query, and returns the JSON of its answer.
    ///
    /// - Parameter allowsStaleRead: Whether to fall back to a stale read if no node has a quorum.
    package func query(_ operation: String, _ json: [UInt8], allowsStaleRead: Bool)
        async throws(ClientFailure)
        -> SecretBytes
    {
        func send(_ headers: [(name: String, value: String)]) async throws(ClientFailure) -> ClientResponse {
            try await self.send(to: "conclave", isIdempotent: true, isRead: true) {
                connection, credentials async throws(ClientFailure) in
                try await connection.post(
                    target: "Conclave.\(operation)", service: "conclave", headers: headers,
                    body: ByteBuffer(bytes: json), as: credentials, region: settings.region)
            }
        }
        var response = try await send([])
        if response.status == 503, allowsStaleRead { response = try await send(Self.staleReadHeaders) }
        if response.status != 200 { _ = try successBody(of: SecretsAnswer(response), to: operation) }
        return response.body
    }

    /// Like ``SecretsAnswer/successBody()``, but explains an operation that the node lacks.
    package func successBody(of answer: SecretsAnswer, to operation: String)
        throws(ClientFailure) -> JSONValue
    {
        guard answer.code == "UnknownOperationException" else { return try answer.successBody() }
        throw ClientFailure(
            "\(currentEndpoint(for: "conclave").url) does not offer \(operation); check that it is a Conclave node of this program's release"
        )
    }

    /// - Parameter path: The percent-encoded path after `/2015-03-31/functions`.
    package func lambda(_ method: HTTPMethod, _ path: String = "", query: String = "", body: String = "") async throws
        -> SecretsAnswer
    {
        SecretsAnswer(
            try await send(to: "lambda", isIdempotent: method == .GET, isRead: method == .GET) {
                connection, credentials async throws(ClientFailure) in
                try await connection.send(
                    method, path: "/2015-03-31/functions" + path, query: query, body: ByteBuffer(string: body),
                    to: "lambda", as: credentials, region: settings.region)
            })
    }

    /// Returns the ARN of the identity that signs the calls. Requires no permissions.
    ///
    /// - Parameter requiringCluster: Whether to refuse a server that is not Conclave, as a write does.
    package func callerARN<Form: LosslessStringConvertible>(as _: Form.Type, requiringCluster: Bool = false)
        async throws -> Form
    {
        let answer = try await query(Self.callerIdentityForm, of: "sts", isIdempotent: true, isRead: !requiringCluster)
        guard let arn = answer.text("Arn").flatMap(Form.init) else {
            throw ClientFailure("the answer of \(currentEndpoint(for: "sts").url) names no caller; check the endpoint")
        }
        return arn
    }

    /// Asks whether the cluster has a long-term key with this ID. Requires no permissions.
    ///
    /// - Returns: Nil from a node older than 0.14.0.
    package func hasAccessKey(_ id: String) async throws -> Bool? {
        let form = Self.callerIdentityForm + [("AccessKeyId", id)]
        return try await query(form, of: "sts", isIdempotent: true, isRead: true).text("HasAccessKey").flatMap(
            Bool.init)
    }

    /// - Parameter isIdempotent: Marks a write as safe to repeat.
    /// - Parameter ignoredCode: An error code to treat as success.
    @discardableResult
    package func iam(
        _ action: String, _ form: [String: String], isIdempotent: Bool = false, ignoring ignoredCode: String = ""
    ) async throws -> XMLAnswer {
        try await query(
            form.map { (name: $0.key, value: $0.value) } + [("Action", action), ("Version", "2010-05-08")], of: "iam",
            isIdempotent: isIdempotent || Self.isAlwaysIdempotent(action), isRead: Self.isRead(action),
            ignoring: ignoredCode)
    }

    private func query(
        _ form: [(name: String, value: String)], of service: String, isIdempotent: Bool, isRead: Bool,
        ignoring ignoredCode: String = ""
    ) async throws -> XMLAnswer {
        let response = try await send(to: service, isIdempotent: isIdempotent, isRead: isRead) {
            connection, credentials async throws(ClientFailure) in
            try await connection.query(form, of: service, as: credentials, region: settings.region)
        }
        let document = XMLAnswer(body: response.body)
        guard response.status == 200 || document.text("Code") == ignoredCode else {
            throw ClientFailure(status: response.status, code: document.text("Code"), message: response.queryMessage)
        }
        return document
    }
}
