internal import CommandLine
internal import Crypto
internal import Encodings
internal import HTTPClient
internal import JSON
internal import NIOCore

/// The source of a CI job's OpenID Connect token.
package enum JobToken: Equatable, Sendable {
    /// `CONCLAVE_ID_TOKEN`, which GitLab sets once for the whole job.
    case variable
    /// The token service of GitHub Actions. Its tokens last minutes, so each renewal fetches another.
    case gitHubActions

    static let flagName = "job-token"
    private static let urlVariable = "ACTIONS_ID_TOKEN_REQUEST_URL"
    private static let bearerVariable = "ACTIONS_ID_TOKEN_REQUEST_TOKEN"
    private static let serviceName = "the job's token service"
    private static let nestedRunAdvice = ". An outer 'conclave run' hides the token unless it has --keep-credentials"

    /// The audience of the tokens for an account's roles. AWS, other services and other accounts refuse it.
    package static func audience(account: String) -> String { "conclave:\(account)" }

    /// Returns nil outside a job.
    ///
    /// - Throws: ``CommandFailure`` in a job that was given no token.
    init?(_ environmentValue: (String) -> String?, account: String) throws(CommandFailure) {
        if environmentValue(EnvironmentVariables.idToken) != nil {
            self = .variable
        } else if environmentValue(Self.urlVariable) != nil, environmentValue(Self.bearerVariable) != nil {
            self = .gitHubActions
        } else if environmentValue("GITHUB_ACTIONS") == "true" {
            throw CommandFailure(
                "this job has no token for its role; give it the permission 'id-token: write', "
                    + "which pull requests from forks never get" + Self.nestedRunAdvice)
        } else if environmentValue("GITLAB_CI") == "true" {
            throw CommandFailure(
                "this job has no token for its role; add to it: "
                    + "id_tokens: {\(EnvironmentVariables.idToken): {aud: '\(Self.audience(account: account))'}}"
                    + Self.nestedRunAdvice)
        } else {
            return nil
        }
    }

    /// The variables with which a program can get the token.
    var variableNames: [String] {
        self == .variable ? [EnvironmentVariables.idToken] : [Self.urlVariable, Self.bearerVariable]
    }

    func fetch(account: String) async throws(ClientFailure) -> String {
        guard self == .gitHubActions else { return try Self.token(in: EnvironmentVariables.idToken) }
        guard let url = EnvironmentVariables.text(Self.urlVariable).flatMap(HTTPSURL.init) else {
            throw ClientFailure("\(Self.urlVariable) is not an https:// URL; leave it as the job's runner sets it")
        }
        return try await RetryPolicy.jobToken.run { () async throws(ClientFailure) in
            try await Self.request(url, audience: Self.audience(account: account))
        }
    }

    private static func token(in variable: String) throws(ClientFailure) -> String {
        guard let token = EnvironmentVariables.text(variable)?.trimmed, token.isVisibleASCII else {
            throw ClientFailure("\(variable) holds no token; leave it as the job's runner sets it")
        }
        return token
    }

    /// Trusts the system's CAs, since `ca-bundle` is the cluster's. Errors quote no response, which may hold a
    /// token.
    private static func request(_ url: HTTPSURL, audience: String) async throws(ClientFailure) -> String {
        let headers = [
            (name: "host", value: url.endpoint.hostHeader), ("accept", "application/json"), ("user-agent", "conclave"),
            ("authorization", "Bearer \(try token(in: bearerVariable))"),
        ]
        let target = "\(url.target)\(url.target.contains("?") ? "&" : "?")audience=\(audience.percentEncoded)"
        let tls = ClientTLS(unknownCAAdvice: "add its authority to the system's, or name it in SSL_CERT_FILE")
        var connection: HTTPSConnection?
        let response: ClientResponse
        do throws(ClientFailure) {
            let opened = try await HTTPSConnection.open(url.endpoint, tls: tls)
            connection = opened
            response = try await opened.get(target, headers: headers)
            await opened.close()
        } catch {
            await connection?.close()
            throw error.withContext(serviceName)
        }
        guard response.status == 200 else {
            throw ClientFailure(status: response.status, code: nil, message: nil, from: serviceName)
        }
        let body = response.body.unwipedString
        guard let token = (try? JSONReader.read(body.utf8.span.bytes))?["value"]?.text, token.isVisibleASCII else {
            throw ClientFailure("the answer of \(serviceName) holds no token; check \(urlVariable)")
        }
        return token
    }

    /// The next step after an error of STS. It is derived from the error and the token, since the cluster tells a refused
    /// caller nothing about providers or policies.
    func advice(for failure: ClientFailure, token: String, account: String) -> String? {
        let payload = token.split(separator: ".").dropFirst().first.map(String.init) ?? ""
        let bytes = Base64URL.decode(payload.utf8.span.bytes) ?? []
        guard let issuer = (try? JSONReader.read(bytes.span.bytes))?["iss"]?.text else { return nil }
        return switch failure.code {
        case "AccessDenied": "an administrator sees the cause with: conclave access explain --last-denied"
        case "InvalidIdentityToken" where ErrorPhrase.missingClaim.occurs(in: failure.description):
            "have the token's issuer add that claim"
        case "InvalidIdentityToken":
            "the token and the account's provider need the audience \(Self.audience(account: account)), and an "
                + "operator must have run: conclave operator provider allow \(issuer.asOneLine.asShellWord)"
        case "ExpiredTokenException" where self == .variable:
            "GitLab's token lasts as long as the job's timeout, so set one"
        default: nil
        }
    }
}
