internal import CommandLine
package import NIOCore

/// Gets the credentials of a client: the user's own, or those of a role from STS.
package struct CredentialsFetcher: Sendable {
    private static let version = "2011-06-15"

    let settings: ClientSettings
    /// What errors call the server, and what they advise if its certificate is not trusted.
    var server = "the cluster"
    var advice = ClientTLS.clusterAdvice
    private let answerTimeout: TimeAmount

    package init(settings: ClientSettings, answerTimeout: TimeAmount = .seconds(20)) {
        self.settings = settings
        self.answerTimeout = answerTimeout
    }

    /// - Throws: ``ClientFailure``; the same call may succeed later if it may pass.
    package func fetch() async throws(ClientFailure) -> AccessCredentials {
        var user = try settings.identity.userCredentials()
        if case .login(let profile) = settings.identity {
            user = try await profile.credentials(calling: settings.endpoint, authoritiesFile: settings.authoritiesFile, answerTimeout: answerTimeout)
        }
        if case .external(let external) = settings.identity { user = try await external.fetch() }
        guard let role = settings.roleARN else {
            guard let user else { throw ClientFailure("a web identity token is nothing without a role") }
            return user
        }
        var form: [(name: String, value: String)] = [("RoleArn", role), ("RoleSessionName", settings.sessionName)]
        if case .webIdentity(let file) = settings.identity {
            form += [("Action", "AssumeRoleWithWebIdentity"), ("WebIdentityToken", try Self.token(file))]
        } else {
            form.append(("Action", "AssumeRole"))
        }
        let tls = ClientTLS(authorities: settings.authoritiesFile, advice: advice)
        let connection = try await HTTPSConnection.open(settings.endpoint, tls: tls, answerTimeout: answerTimeout)
        let result: Result<AccessCredentials, ClientFailure>
        do throws(ClientFailure) {
            result = .success(try await ask(connection, form + [("Version", Self.version)], as: user))
        } catch { result = .failure(error) }
        await connection.close()
        return try result.get()
    }

    /// Read anew each time: the platform replaces it before it expires.
    private static func token(_ file: String) throws(ClientFailure) -> String {
        let text: String
        do throws(CommandFailure) { text = try TextFile.read(file).trimmed } catch { throw ClientFailure(error.description) }
        guard text.isVisibleASCII else { throw ClientFailure("'\(file)' holds no token") }
        return text
    }

    private func ask(
        _ connection: HTTPSConnection, _ form: [(name: String, value: String)], as user: AccessCredentials?
    ) async throws(ClientFailure) -> AccessCredentials {
        // A web identity token speaks for itself.
        let answer = try await connection.query(form, of: "sts", as: user, region: settings.region)
        let document = XMLAnswer(body: answer.body)
        guard answer.status == 200 else {
            throw ClientFailure(status: answer.status, code: document.text("Code"), message: document.text("Message"), from: server)
        }
        guard let id = document.text("AccessKeyId"), let secret = document.secret("SecretAccessKey"), let token = document.text("SessionToken"),
            let expiry = document.time("Expiration"), id.isVisibleASCII, token.isVisibleASCII
        else { throw ClientFailure("the answer of \(settings.endpoint.url) holds no credentials") }
        return AccessCredentials(accessKeyID: id, secret: secret, sessionToken: token, expiry: expiry)
    }
}
