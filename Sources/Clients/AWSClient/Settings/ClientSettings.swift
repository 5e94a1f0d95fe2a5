internal import CSystemTrust
package import CommandLine
package import Crypto
internal import Encodings
internal import Glibc
package import HTTPClient

/// The cluster that a client calls, and the identity that it uses. Shared by the agent, the runner and the commands
/// that call the API.
package struct ClientSettings: Sendable {
    /// The first of the cluster's nodes.
    package let endpoint: APIEndpoint
    private var endpointsByService: [AWSService: [APIEndpoint]] = [:]
    /// Why a service has no endpoint. That matters only to a command that calls it.
    private var failuresByService: [AWSService: CommandFailure] = [:]
    /// Knows the endpoints that came from AWS's settings. Copies of the settings share its results.
    private(set) var clusterCheck = ClusterCheck()
    /// `ca-bundle`: PEM file of the CAs to trust. Defaults to the system's and ``tokenCAs``. To connect, use
    /// ``tls(unknownCAAdvice:)``.
    package var caFile: String?
    /// The CAs of the application token. Empty without one, or if ``caFile`` replaces them.
    package private(set) var tokenCAs: [Certificate] = []
    /// `region`: the signing region. There is no default.
    package var region: String
    /// Set by `web-identity-token-file`, `profile`, `shared-credentials-file`, the application token, or the access key
    /// variables.
    package var identity: ClientIdentity
    /// `role-arn`: a role that ``identity`` assumes. If nil, the identity's own credentials are used.
    package var roleARN: String?
    /// `role-session-name`: appears in the session's ARN. Defaults to the host name.
    package var sessionName: String
    /// See ``ClientSettingsSource/isIndependentOfAWS``.
    package private(set) var isIndependentOfAWS = false
    /// Nil for a second server.
    private(set) var rejectionAdvice: RejectionAdvice?

    /// - Throws: ``CommandFailure`` for a missing or unusable setting.
    package init(_ source: ClientSettingsSource) throws(CommandFailure) {
        let token = try source.appToken?.get()
        isIndependentOfAWS = source.isIndependentOfAWS
        endpoint = try source.mainEndpoints().nodes[0]
        var awsEndpoints: [ServiceEndpoints] = []
        for service in AWSService.allCases {
            do throws(CommandFailure) {
                let endpoints = try source.endpoints(for: service)
                endpointsByService[service] = endpoints.nodes
                if endpoints.isFromAWSSettings { awsEndpoints.append(endpoints) }
            } catch { failuresByService[service] = error }
        }
        clusterCheck = ClusterCheck(awsEndpoints)
        region = try source.require("region", "region", Self.parseRegion)
        caFile = try source.caFile()
        if caFile == nil { tokenCAs = token?.cas ?? [] }
        identity = try ClientIdentity(source)
        try source.checkProfileVariablesAgree()
        roleARN = try source.roleSetting(for: identity)?.parse(Self.parseRoleARN)
        sessionName =
            try source.sessionNameSetting(for: identity)?.parse(Self.parseSessionName) ?? Self.defaultSessionName
        rejectionAdvice = try RejectionAdvice(source, tls: tls())
        if roleARN == nil, case .webIdentity(let file) = identity {
            throw source.missingSettingError(
                "role for the token in '\(file)'",
                advice: "give --role-arn, or AWS_ROLE_ARN, or role-arn in the configuration file")
        }
        if source.flags["role-session-name"] != nil, roleARN == nil, identity == identity.root {
            throw CommandFailure("--role-session-name has no effect without a role; give --role-arn, or leave it out")
        }
    }

    /// Creates settings that call every service at the cluster, whatever endpoints single services have. Its nodes
    /// are checked whichever setting has named them, since another program gets them.
    package init(clusterOnly source: ClientSettingsSource) throws(CommandFailure) {
        let cluster = try source.clusterEndpoints()
        if let node = cluster.nodes.first(where: { AWSHost.isAWS($0.address.host) }) {
            throw CommandFailure("\(node.url) (\(cluster.origin)) is AWS, not Conclave; \(Self.otherServerAdvice)")
        }
        try self.init(source)
        for service in AWSService.allCases { endpointsByService[service] = cluster.nodes }
        failuresByService = [:]
        clusterCheck = ClusterCheck([cluster])
        if source.isRoleOfUnusedTokenFile(for: identity) {
            roleARN = try source.rawSetting("role-arn", in: .file)?.parse(Self.parseRoleARN)
        }
    }

    /// Creates settings for a second server that a command calls with a separate profile. It need not be Conclave.
    package init(endpoint: APIEndpoint, region: String, caFile: String?, identity: ClientIdentity) {
        self.endpoint = endpoint
        self.region = region
        self.caFile = caFile
        self.identity = identity
        sessionName = Self.defaultSessionName
    }

    /// The CAs that verify the cluster.
    ///
    /// - Parameter unknownCAAdvice: Shown if a certificate is not trusted. An application token has its own advice.
    package func tls(unknownCAAdvice: String = ClientTLS.clusterAdvice) -> ClientTLS {
        guard !tokenCAs.isEmpty else { return ClientTLS(caPath: caFile, unknownCAAdvice: unknownCAAdvice) }
        return ClientTLS(
            caPEM: tokenCAs.map(\.pem).joined(), andSystemCAs: true,
            unknownCAAdvice: "\(AppToken.origin) lacks its CA: create a new token with "
                + "'conclave access key create', or give the CA with --ca-bundle")
    }

    /// The token's CAs and the system's in PEM, for a program that needs them as a file. Nil if ``tokenCAs`` is empty.
    package func tokenCABundle() -> String? {
        guard !tokenCAs.isEmpty else { return nil }
        let systemFile = EnvironmentVariables.text("SSL_CERT_FILE") ?? String(cString: system_ca_file())
        return tokenCAs.map(\.pem).joined() + ((try? TextFile.readPEM(systemFile)) ?? "")
    }

    package func hasEndpoint(of service: AWSService) -> Bool { failuresByService[service] == nil }

    /// Lets a long-running program fail at its start, instead of at every call.
    package func requireEndpoint(of service: AWSService) throws(CommandFailure) {
        if let failure = failuresByService[service] { throw failure }
    }

    /// The nodes at which to call a service, in the order to try them, or ``endpoint`` if the service has none.
    ///
    /// - Parameter service: The signing name, such as `ssm`. Conclave's own service is where Secrets Manager is.
    package func endpoints(for service: String) -> [APIEndpoint] {
        endpointsByService[AWSService(rawValue: service) ?? .secretsManager] ?? [endpoint]
    }

    /// Like ``endpoints(for:)``, for a call that is about to be sent.
    ///
    /// - Throws: ``ClientFailure`` if the service has no endpoint.
    func endpointsToCall(for service: String) throws(ClientFailure) -> [APIEndpoint] {
        let awsService = AWSService(rawValue: service) ?? .secretsManager
        if let failure = failuresByService[awsService] {
            throw ClientFailure("\(failure); for this call, \(awsService.endpointVariable) is enough")
        }
        return endpoints(for: service)
    }

    package static func parseRegion(_ text: String) throws(InvalidValue) -> String {
        guard text.isVisibleASCII, !text.contains("/") else {
            throw InvalidValue("is not the name of a region, like eu-central-1")
        }
        return text
    }

    package static func parseRoleARN(_ text: String) throws(InvalidValue) -> String {
        guard text.isVisibleASCII, ARN(text)?.resource(after: "role/") != nil else {
            throw InvalidValue("is not the ARN of a role, like arn:aws:iam::123456789012:role/app")
        }
        return text
    }

    static func parseSessionName(_ text: String) throws(InvalidValue) -> String {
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

    private static var defaultSessionName: String { (try? parseSessionName(hostName)) ?? "conclave-agent" }

    package static var hostName: String {
        var name = [CChar](repeating: 0, count: 65)
        gethostname(&name, name.count - 1)
        return String(decoding: name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}
