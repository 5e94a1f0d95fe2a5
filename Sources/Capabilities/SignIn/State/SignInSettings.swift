internal import API
package import CommandLine
internal import Policies

/// The identity provider through which people sign in to this region. The operator configures it for all accounts; each
/// account's trust policies decide who gets which role. The client secret is in ``StoredSignInSettings``.
package struct SignInSettings: Codable, Equatable, Sendable {
    static let sessionSecondsDefault = 43_200

    /// The provider's URL, exactly as it appears in its tokens.
    package var issuer: String
    package var clientId: String
    /// The `https://HOST[:PORT]` at which browsers and the AWS CLI reach any node.
    package var publicUrl: String
    package var scopes = ["openid", "email", "profile"]
    package var groupsClaim = "groups"
    /// The claim that names the person. If nil, the verified email address is used, or `sub` if there is none.
    package var nameClaim: String?
    /// Whether sign-in also fetches claims from the provider's userinfo endpoint.
    package var asksUserinfo = false
    /// The values of `amr`, and of `acr`, that count as a second factor.
    package var mfaAmr: [String] = []
    package var mfaAcr: [String] = []
    /// How long a session can be renewed.
    package var sessionSeconds = sessionSecondsDefault

    package init(issuer: String, clientId: String, publicUrl: String) {
        self.issuer = issuer
        self.clientId = clientId
        self.publicUrl = publicUrl
    }

    /// Normalizes a public URL the way browsers serialize an origin. Returns an empty text for an invalid URL.
    package static func origin(of url: String) -> String { Issuer(url: url).map { "https://\($0.name)" } ?? "" }

    package static func isValid(clientSecret text: String) -> Bool {
        (1...1_024).contains(text.utf8.count) && text.utf8.allSatisfy { (0x20...0x7E).contains($0) }
    }

    /// The ways in which the settings may not work as intended.
    package var warnings: [String] {
        var warnings: [String] = []
        if !scopes.contains("email") {
            warnings.append(
                "--scope replaces the default scopes. Without --scope email, grants by address or domain may admit nobody."
            )
        }
        if nameClaim?.lowercased() == "email" {
            warnings.append(
                "--name-claim email also takes addresses without email_verified. People must not be able to change theirs."
            )
        }
        if isAuthentik, nameClaim == nil {
            warnings.append(
                "Authentik verifies no address by default, so people are named by their opaque subject. "
                    + "Add --name-claim preferred_username, unless your scope mapping sets email_verified.")
        }
        return warnings
    }

    /// Whether a change from `old` may give more people a grant: by other claims, more values that count as a second
    /// factor, more scopes, userinfo, or longer sessions.
    package func admitsMore(than old: SignInSettings) -> Bool {
        func hasMore(_ values: KeyPath<SignInSettings, [String]>) -> Bool {
            !self[keyPath: values].allSatisfy(old[keyPath: values].contains)
        }
        return !isSameClient(as: old) || groupsClaim != old.groupsClaim || nameClaim != old.nameClaim
            || hasMore(\.mfaAmr) || hasMore(\.mfaAcr) || hasMore(\.scopes) || asksUserinfo && !old.asksUserinfo
            || sessionSeconds > old.sessionSeconds
    }

    /// Authentik's issuers have the path `/application/o/SLUG/`.
    var isAuthentik: Bool { issuer.split(separator: "/").dropLast().suffix(2) == ["application", "o"] }

    /// The issuer as grants name it, which is the same for all its spellings.
    package var issuerName: String { Issuer(url: issuer)?.name ?? issuer }

    /// The redirect URI that the operator registers at the provider.
    package var redirectURL: String { publicUrl + "/v1/callback" }

    /// Returns the provider's ARN as an account's trust policies spell it. The account does not need an IAM provider
    /// with that name.
    package func providerARN(account: String, partition: String) -> String {
        "arn:\(partition):iam::\(account):oidc-provider/\(Issuer(url: issuer)?.nameAsWritten ?? issuer)"
    }

    /// Whether issuer and client ID are the same, so that sessions started under `other` stay valid.
    package func isSameClient(as other: SignInSettings) -> Bool { issuer == other.issuer && clientId == other.clientId }

    /// - Parameter allowsShortSessions: Allows session limits below 15 minutes, for testing.
    package func validate(allowsShortSessions: Bool) throws(CommandFailure) {
        guard Issuer(url: issuer) != nil, issuer.hasPrefix("https://"), issuer.utf8.count <= 255 else {
            throw CommandFailure(
                "--issuer must be the provider's URL without a query, like https://login.example.org/realms/staff")
        }
        guard let origin = Issuer(url: publicUrl), publicUrl == "https://\(origin.name)", !origin.name.contains("/"),
            origin.name.count <= 255
        else {
            throw CommandFailure(
                "--public-url must be https:// and a host without a path, like https://conclave.example.org:8443")
        }
        let valuesByFlag = [
            ("--client-id", [clientId]), ("--scope", scopes), ("--groups-claim", [groupsClaim]),
            ("--name-claim", nameClaim.map { [$0] } ?? []),
            ("--mfa-amr", mfaAmr), ("--mfa-acr", mfaAcr),
        ]
        for (flag, values) in valuesByFlag
        where values.count > 32 || values.contains(where: { !$0.isVisibleASCII || $0.utf8.count > 255 }) {
            throw CommandFailure("\(flag) takes at most 32 values, each of 1 to 255 ASCII characters without blanks")
        }
        guard scopes.contains("openid") else { throw CommandFailure("the scopes must include openid") }
        guard ((allowsShortSessions ? 1 : 900)...86_400).contains(sessionSeconds) else {
            throw CommandFailure("--session-limit must be between 15m and 24h")
        }
    }
}

/// The sign-in settings and the wrapped client secret, as stored.
struct StoredSignInSettings: Equatable, Sendable {
    /// The client secret is wrapped like an access key's secret, under this ID, which no real access key has.
    static let secretID = "sign-in/client-secret"

    var settings: SignInSettings
    /// Nil for a public client.
    var wrappedSecret: [UInt8]?
}
