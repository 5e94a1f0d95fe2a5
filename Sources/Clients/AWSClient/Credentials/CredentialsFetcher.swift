internal import CommandLine
internal import Encodings
package import HTTPClient
package import NIOCore

/// Fetches a client's credentials: the user's own, or a role's from STS.
package struct CredentialsFetcher: Sendable {
    private static let version = "2011-06-15"

    let settings: ClientSettings
    /// The server's name in error messages.
    package var serverName = "the cluster"
    /// The advice to show if the server's certificate is not trusted.
    package var unknownCAAdvice = ClientTLS.clusterAdvice
    /// Orders the STS endpoints. A client passes its own, so that a renewal does not wait for a node known to hang.
    var failover: Failover
    /// Gets the ID of each key that assumes a role.
    var onSourceKey: (@Sendable (String) -> Void)?
    private let responseTimeout: TimeAmount

    package init(settings: ClientSettings, responseTimeout: TimeAmount = .seconds(20)) {
        self.settings = settings
        self.responseTimeout = responseTimeout
        failover = Failover(tls: settings.tls())
    }

    /// - Throws: ``ClientFailure``. If it is retryable, the same call may succeed later.
    package func fetch() async throws(ClientFailure) -> AccessCredentials {
        // The source of an import has a single endpoint, and at AWS that one does not serve STS.
        if case .role = settings.identity, AWSHost.isAWS(settings.endpoint.address.host),
            settings.endpoints(for: "sts")[0] == settings.endpoint
        {
            throw ClientFailure(
                "conclave does not assume a profile's role_arn at AWS; use a second profile with: "
                    + "credential_process = aws configure export-credentials --format process --profile NAME")
        }
        let role = settings.roleARN.map { AssumedRole(arn: $0) }
        return try await credentials(of: role.map { .role($0, source: settings.identity) } ?? settings.identity)
    }

    private func credentials(of identity: ClientIdentity) async throws(ClientFailure) -> AccessCredentials {
        switch identity {
        case .role(let role, let source): return try await assume(role, as: source)
        case .external(let external): return try await external.fetch()
        case .login(let profile):
            return try await profile.credentials(
                calling: settings.endpointsToCall(for: "signin"), caFile: settings.caFile,
                responseTimeout: responseTimeout)
        case .environmentVariables, .appToken, .profile, .configProfile, .webIdentity, .job:
            guard let key = try identity.userCredentials() else {
                throw ClientFailure("a web identity token requires a role")
            }
            return key
        }
    }

    /// Fetches the source's credentials once for all endpoints, since that may prompt.
    private func assume(_ role: AssumedRole, as source: ClientIdentity) async throws(ClientFailure) -> AccessCredentials
    {
        var form: [(name: String, value: String)] = [
            ("RoleArn", role.arn), ("RoleSessionName", role.sessionName ?? settings.sessionName),
        ]
        if let id = role.externalID { form.append(("ExternalId", id)) }
        if let seconds = role.durationSeconds { form.append(("DurationSeconds", String(seconds))) }
        form.append(("Version", Self.version))
        func exchange(_ token: String) async throws(ClientFailure) -> AccessCredentials {
            try await send(form + [("Action", "AssumeRoleWithWebIdentity"), ("WebIdentityToken", token)], as: nil)
        }
        switch source {
        case .webIdentity(let file): return try await exchange(try Self.readToken(file))
        case .job(let job):
            let token = try await job.fetch(account: role.account)
            do throws(ClientFailure) { return try await exchange(token) } catch {
                throw job.advice(for: error, token: token, account: role.account).map(error.withAdvice)
                    ?? error
            }
        default:
            let sourceCredentials = try await credentials(of: source)
            onSourceKey?(sourceCredentials.accessKeyID)
            return try await send(form + [("Action", "AssumeRole")], as: sourceCredentials)
        }
    }

    /// Tries each STS endpoint until one responds.
    private func send(_ form: [(name: String, value: String)], as sourceCredentials: AccessCredentials?)
        async throws(ClientFailure) -> AccessCredentials
    {
        let endpoints = try settings.endpointsToCall(for: "sts")
        return try await failover.tryEach(of: endpoints) { endpoint async throws(ClientFailure) in
            // An unsigned request carries a web identity token, which any server could use at the cluster.
            if sourceCredentials == nil {
                try await settings.clusterCheck.require(endpoint, through: failover, timeout: responseTimeout)
            }
            let tls = settings.tls(unknownCAAdvice: unknownCAAdvice)
            var connection = try await failover.connect(to: endpoint, tls: tls)
            connection.responseTimeout = responseTimeout
            let result: Result<AccessCredentials, ClientFailure>
            do throws(ClientFailure) {
                result = .success(try await assumeRole(connection, form, as: sourceCredentials))
            } catch { result = .failure(error) }
            // The session is valid where this connection leads, even if the name has moved meanwhile.
            if failover.followsDNS, case .success = result {
                failover.keepForReuse(connection)
            } else {
                await connection.close()
            }
            return try result.get()
        }
    }

    /// Rereads the token each time, since the platform replaces it before it expires.
    private static func readToken(_ file: String) throws(ClientFailure) -> String {
        let text: String
        do throws(CommandFailure) { text = try TextFile.read(file).trimmed } catch {
            throw ClientFailure(error.description)
        }
        guard text.isVisibleASCII else { throw ClientFailure("'\(file)' holds no token") }
        return text
    }

    private func assumeRole(
        _ connection: HTTPSConnection, _ form: [(name: String, value: String)], as sourceCredentials: AccessCredentials?
    ) async throws(ClientFailure) -> AccessCredentials {
        // With a web identity token, `sourceCredentials` is nil and the request is unsigned.
        var answer = try await connection.query(form, of: "sts", as: sourceCredentials, region: settings.region)
        if sourceCredentials != nil {
            answer.advice = await settings.rejectionAdvice?.text(for: answer, from: connection.endpoint)
        }
        let document = XMLAnswer(body: answer.body)
        guard answer.status == 200 else {
            throw ClientFailure(
                status: answer.status, code: document.text("Code"), message: answer.queryMessage, from: serverName)
        }
        guard let id = document.text("AccessKeyId"), let secret = document.secret("SecretAccessKey"),
            let token = document.text("SessionToken"),
            let expiry = document.time("Expiration"), id.isVisibleASCII, token.isVisibleASCII
        else { throw ClientFailure("the answer of \(connection.endpoint.url) holds no credentials") }
        return AccessCredentials(accessKeyID: id, secret: secret, sessionToken: token, expiry: expiry)
    }
}
