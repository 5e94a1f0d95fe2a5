package import CommandLine
internal import Glibc

/// Which cluster a client asks, and as whom. The agent, the runner and the commands that call the API read them in the same way.
package struct ClientSettings: Sendable {
    /// `endpoint-url`: where the cluster's API is. No default: a client must never ask AWS by mistake.
    package var endpoint: APIEndpoint
    /// `ca-bundle`: PEM file of the authorities to trust. Default: those of the system.
    package var authoritiesFile: String?
    /// `region`: for signatures. No default.
    package var region: String
    /// `web-identity-token-file`, `profile`, `shared-credentials-file`, or the variables with a key.
    package var identity: ClientIdentity
    /// `role-arn`. Without it the user's own credentials are given out.
    package var roleARN: String?
    /// `role-session-name`: stands in the session's ARN. Default: the name of this machine.
    package var sessionName: String

    /// - Throws: ``CommandFailure`` for a missing or unusable setting.
    package init(_ source: ClientSource) throws(CommandFailure) {
        endpoint = try source.require("endpoint-url", "cluster to ask", APIEndpoint.read)
        region = try source.require("region", "region", Self.region)
        authoritiesFile = try source.read("ca-bundle", Reader.path)
        identity = try ClientIdentity(source)
        roleARN = try source.read("role-arn", Self.roleARN)
        sessionName = try source.read("role-session-name", Self.sessionName) ?? Self.machineName
        if roleARN == nil, case .webIdentity(let file) = identity {
            throw source.missing("role for the token in '\(file)'", advice: "give --role-arn, or AWS_ROLE_ARN, or role-arn in the configuration file")
        }
    }

    /// For a second server that a command calls, with a profile of its own.
    package init(endpoint: APIEndpoint, region: String, authoritiesFile: String?, identity: ClientIdentity) {
        (self.endpoint, self.region, self.authoritiesFile, self.identity) = (endpoint, region, authoritiesFile, identity)
        sessionName = Self.machineName
    }

    /// The same settings for another node.
    package func asking(_ endpoint: APIEndpoint) -> ClientSettings {
        var settings = self
        settings.endpoint = endpoint
        return settings
    }

    package static func region(_ text: String) throws(Objection) -> String {
        guard text.isVisibleASCII, !text.contains("/") else { throw Objection("is not the name of a region, like eu-central-1") }
        return text
    }

    static func roleARN(_ text: String) throws(Objection) -> String {
        guard text.isVisibleASCII, text.hasPrefix("arn:"), text.contains(":role/") else {
            throw Objection("is not the ARN of a role, like arn:aws:iam::123456789012:role/app")
        }
        return text
    }

    private static func sessionName(_ text: String) throws(Objection) -> String {
        guard (2...64).contains(text.utf8.count), text.unicodeScalars.allSatisfy(isOfSessionName) else {
            throw Objection("is not a session name: 2 to 64 letters, digits and characters of _+=,.@-")
        }
        return text
    }

    private static func isOfSessionName(_ scalar: Unicode.Scalar) -> Bool {
        scalar.isASCII && (scalar.properties.isAlphabetic || ("0"..."9").contains(scalar) || "_+=,.@-".unicodeScalars.contains(scalar))
    }

    private static var machineName: String {
        var name = [CChar](repeating: 0, count: 65)
        gethostname(&name, name.count - 1)
        let text = String(decoding: name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
        return (try? sessionName(text)) ?? "conclave-agent"
    }
}
