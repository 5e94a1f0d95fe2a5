package import CommandLine
internal import Glibc
package import HTTPClient

/// The cluster that a client calls, and the identity that it uses. Shared by the agent, the runner and the commands
/// that call the API.
package struct ClientSettings: Sendable {
    /// `endpoint-url`: the cluster's API address. There is no default, since a client must never call AWS by mistake.
    package var endpoint: APIEndpoint
    /// `ca-bundle`: PEM file of the CAs to trust. Defaults to the system's.
    package var caFile: String?
    /// `parseRegion`: the signing region. There is no default.
    package var region: String
    /// Set by `web-identity-token-file`, `profile`, `shared-credentials-file`, or the access key variables.
    package var identity: ClientIdentity
    /// `role-arn`: the role to assume. If nil, the user's own credentials are used.
    package var roleARN: String?
    /// `role-session-name`: appears in the session's ARN. Defaults to the host name.
    package var sessionName: String

    /// - Throws: ``CommandFailure`` for a missing or unusable setting.
    package init(_ source: ClientSettingsSource) throws(CommandFailure) {
        endpoint = try source.require("endpoint-url", "cluster to ask", APIEndpoint.parse)
        region = try source.require("region", "region", Self.parseRegion)
        caFile = try source.read("ca-bundle", SettingParser.path)
        identity = try ClientIdentity(source)
        roleARN = try source.read("role-arn", Self.parseRoleARN)
        sessionName = try source.read("role-session-name", Self.parseSessionName) ?? Self.defaultSessionName
        if roleARN == nil, case .webIdentity(let file) = identity {
            throw source.missingSettingError(
                "role for the token in '\(file)'",
                advice: "give --role-arn, or AWS_ROLE_ARN, or role-arn in the configuration file")
        }
    }

    /// Creates settings for a second server that a command calls with a separate profile.
    package init(endpoint: APIEndpoint, region: String, caFile: String?, identity: ClientIdentity) {
        self.endpoint = endpoint
        self.region = region
        self.caFile = caFile
        self.identity = identity
        sessionName = Self.defaultSessionName
    }

    /// Returns a copy that targets another node.
    package func withEndpoint(_ endpoint: APIEndpoint) -> ClientSettings {
        var settings = self
        settings.endpoint = endpoint
        return settings
    }

    package static func parseRegion(_ text: String) throws(InvalidValue) -> String {
        guard text.isVisibleASCII, !text.contains("/") else {
            throw InvalidValue("is not the name of a region, like eu-central-1")
        }
        return text
    }

    package static func parseRoleARN(_ text: String) throws(InvalidValue) -> String {
        guard text.isVisibleASCII, text.hasPrefix("arn:"), text.contains(":role/") else {
            throw InvalidValue("is not the ARN of a role, like arn:aws:iam::123456789012:role/app")
        }
        return text
    }

    private static func parseSessionName(_ text: String) throws(InvalidValue) -> String {
        guard (2...64).contains(text.utf8.count), text.unicodeScalars.allSatisfy(isSessionNameCharacter) else {
            throw InvalidValue("is not a session name: 2 to 64 letters, digits and characters of _+=,.@-")
        }
        return text
    }

    private static func isSessionNameCharacter(_ scalar: Unicode.Scalar) -> Bool {
        scalar.isASCII
            && (scalar.properties.isAlphabetic || ("0"..."9").contains(scalar)
                || "_+=,.@-".unicodeScalars.contains(scalar))
    }

    private static var defaultSessionName: String {
        var name = [CChar](repeating: 0, count: 65)
        gethostname(&name, name.count - 1)
        let text = String(decoding: name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
        return (try? parseSessionName(text)) ?? "conclave-agent"
    }
}
