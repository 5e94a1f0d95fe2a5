internal import CommandLine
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
    private let responseTimeout: TimeAmount

    package init(settings: ClientSettings, responseTimeout: TimeAmount = .seconds(20)) {
        self.settings = settings
        self.responseTimeout = responseTimeout
    }

    /// - Throws: ``ClientFailure``. If it is retryable, the same call may succeed later.
    package func fetch() async throws(ClientFailure) -> AccessCredentials {
        var sourceCredentials = try settings.identity.userCredentials()
        if case .login(let profile) = settings.identity {
            sourceCredentials = try await profile.credentials(
                calling: settings.endpoint, caFile: settings.caFile, responseTimeout: responseTimeout)
        }
        if case .external(let external) = settings.identity { sourceCredentials = try await external.fetch() }
        guard let role = settings.roleARN else {
            guard let sourceCredentials else { throw ClientFailure("a web identity token requires a role") }
            return sourceCredentials
        }
        var form: [(name: String, value: String)] = [("RoleArn", role), ("RoleSessionName", settings.sessionName)]
        if case .webIdentity(let file) = settings.identity {
            form += [("Action", "AssumeRoleWithWebIdentity"), ("WebIdentityToken", try Self.readToken(file))]
        } else {
            form.append(("Action", "AssumeRole"))
        }
        let tls = ClientTLS(caPath: settings.caFile, unknownCAAdvice: unknownCAAdvice)
        let connection = try await HTTPSConnection.open(settings.endpoint, tls: tls, responseTimeout: responseTimeout)
        let result: Result<AccessCredentials, ClientFailure>
        do throws(ClientFailure) {
            result = .success(
                try await assumeRole(connection, form + [("Version", Self.version)], as: sourceCredentials))
        } catch { result = .failure(error) }
        await connection.close()
        return try result.get()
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
        let answer = try await connection.query(form, of: "sts", as: sourceCredentials, region: settings.region)
        let document = XMLAnswer(body: answer.body)
        guard answer.status == 200 else {
            throw ClientFailure(
                status: answer.status, code: document.text("Code"), message: document.text("Message"), from: serverName)
        }
        guard let id = document.text("AccessKeyId"), let secret = document.secret("SecretAccessKey"),
            let token = document.text("SessionToken"),
            let expiry = document.time("Expiration"), id.isVisibleASCII, token.isVisibleASCII
        else { throw ClientFailure("the answer of \(settings.endpoint.url) holds no credentials") }
        return AccessCredentials(accessKeyID: id, secret: secret, sessionToken: token, expiry: expiry)
    }
}
