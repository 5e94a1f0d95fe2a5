internal import AWSClient
package import CommandLine
internal import Encodings
internal import Glibc
internal import HTTPClient

/// The store that serves `s3://` addresses, and the credentials used to call it. See docs/run/settings.md.
package struct S3Settings: Sendable {
    /// The endpoint of an S3-compatible store, or nil to use AWS.
    private let endpoint: APIEndpoint?
    /// The path of the endpoint's URL, without a trailing slash.
    private let basePath: String
    private let awsEndpoint: APIEndpoint
    /// Whether the bucket is part of the host name; nil chooses based on the endpoint.
    private let isVirtualHosted: Bool?
    /// Server-side encryption headers for requests that create an object.
    let encryptionHeaders: [(name: String, value: String)]
    let region: String
    let tls: ClientTLS
    /// The settings used to obtain credentials.
    let credentialSettings: ClientSettings

    /// Reads no files, since bad S3 credentials must not keep a node from serving.
    package init(_ source: SettingsSource) throws(CommandFailure) {
        try self.init(source, variable: EnvironmentVariables.text)
    }

    /// Checks that the CA file and the credentials file are readable and valid.
    package func checkFiles() throws(CommandFailure) {
        if let file = tls.caPath { _ = try TextFile.readPEM(file) }
        if case .webIdentity(let file) = credentialSettings.identity.root, access(file, R_OK) != 0 {
            throw CommandFailure("cannot read the token in '\(file)': \(String(cString: strerror(errno)))")
        }
        do throws(ClientFailure) { _ = try credentialSettings.identity.userCredentials() } catch {
            throw CommandFailure(error.description)
        }
    }

    /// - Parameter variable: Looks up the `AWS_…` environment variables.
    init(_ source: SettingsSource, variable: (String) -> String?) throws(CommandFailure) {
        let endpointSetting = try source.read("s3-endpoint-url", Self.parseEndpointWithPath)
        let endpoint = endpointSetting?.endpoint
        basePath = endpointSetting?.path ?? ""
        isVirtualHosted = try source.read("s3-addressing-style") { text throws(InvalidValue) in
            try Self.parseIsVirtualHosted(text, endpoint: endpoint)
        }
        encryptionHeaders = try Self.encryptionHeaders(source)
        // Ignore AWS variables that are set for another server, such as this cluster, so that its credentials are not
        // sent to the store.
        let isForOtherServer =
            variable("AWS_ENDPOINT_URL").map {
                endpoint == nil || (try? Self.parseEndpointWithPath($0))?.endpoint != endpoint
            } ?? false
        func awsVariable(_ name: String) -> RawSetting? {
            isForOtherServer ? nil : variable(name).map { RawSetting(text: $0, origin: name) }
        }

        let region =
            try (source.rawSetting("s3-region") ?? awsVariable("AWS_REGION") ?? awsVariable("AWS_DEFAULT_REGION"))?
            .parse(Self.parseRegion) ?? "us-east-1"
        let caFile = try source.read("s3-ca-file", SettingParser.outputFile)
        let (identity, role) = try Self.identity(source, awsVariable, isForOtherServer: isForOtherServer)
        let stsEndpoint = try source.read("s3-sts-endpoint-url", Self.parseEndpoint)
        let awsSTS = try Self.endpoint(of: "sts", in: region)
        var credentialSettings = ClientSettings(
            endpoint: stsEndpoint ?? endpoint ?? awsSTS, region: region, caFile: caFile, identity: identity)
        credentialSettings.roleARN = try role?.parse(ClientSettings.parseRoleARN)
        awsEndpoint = try Self.endpoint(of: "s3", in: region)
        self.endpoint = endpoint
        self.region = region
        self.credentialSettings = credentialSettings
        tls = ClientTLS(caPath: caFile, unknownCAAdvice: "name the store's certificate authority in s3-ca-file")
    }

    /// Returns a bucket's endpoint and path prefix. By default, AWS buckets use virtual-hosted style if a certificate
    /// can match the resulting host name, and other stores use path style.
    func location(of bucket: String) -> (endpoint: APIEndpoint, path: String) {
        let base = endpoint ?? awsEndpoint
        guard isVirtualHosted ?? (endpoint == nil && bucket.allSatisfy(Self.isDNSLabelCharacter)),
            let bucketEndpoint = try? APIEndpoint.parse("https://\(bucket).\(base.hostHeader)")
        else { return (base, "\(basePath)/\(bucket)") }
        return (bucketEndpoint, basePath)
    }

    /// Chooses the source of the credentials, and the role to assume with them.
    private static func identity(
        _ source: SettingsSource, _ awsVariable: (String) -> RawSetting?, isForOtherServer: Bool
    ) throws(CommandFailure) -> (ClientIdentity, role: RawSetting?) {
        let credentialsFile = try source.read("s3-credentials-file", SettingParser.outputFile)
        let tokenFile = try source.read("s3-web-identity-token-file", SettingParser.outputFile)
        var role = source.rawSetting("s3-role-arn")
        let identity: ClientIdentity
        switch (credentialsFile, tokenFile) {
        case (_?, _?):
            throw CommandFailure(
                "s3-credentials-file and s3-web-identity-token-file exclude each other; give one of them")
        case (let file?, nil): identity = .profile("default", file: file)
        case (nil, let file?): identity = .webIdentity(tokenFile: file)
        case (nil, nil) where awsVariable("AWS_ACCESS_KEY_ID") != nil: identity = .environmentVariables
        case (nil, nil):
            guard let file = awsVariable("AWS_WEB_IDENTITY_TOKEN_FILE") else {
                throw CommandFailure(
                    "no credentials for S3: give s3-credentials-file, or s3-role-arn and s3-web-identity-token-file"
                        + (isForOtherServer
                            ? "; the AWS_... variables do not count, because AWS_ENDPOINT_URL names another server"
                            : ""))
            }
            identity = .webIdentity(tokenFile: file.text)
            role = role ?? awsVariable("AWS_ROLE_ARN")
        }
        if role == nil, case .webIdentity(let file) = identity {
            throw CommandFailure("no role for the token in '\(file)': give s3-role-arn")
        }
        return (identity, role)
    }

    private static func encryptionHeaders(_ source: SettingsSource) throws(CommandFailure) -> [(
        name: String, value: String
    )] {
        let algorithm = try source.read("s3-server-side-encryption") { text throws(InvalidValue) in
            guard ["AES256", "aws:kms", "aws:kms:dsse"].contains(text) else {
                throw InvalidValue("is not one of AES256, aws:kms and aws:kms:dsse")
            }
            return text
        }
        let kmsKeyID = try source.read("s3-kms-key-id") { text throws(InvalidValue) in
            guard !text.isEmpty, text.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) else {
                throw InvalidValue("is not the id or ARN of a key")
            }
            guard algorithm != "AES256" else { throw InvalidValue("does not go with s3-server-side-encryption AES256") }
            return text
        }
        guard let kmsKeyID else { return algorithm.map { [("x-amz-server-side-encryption", $0)] } ?? [] }
        return [
            ("x-amz-server-side-encryption", algorithm ?? "aws:kms"),
            ("x-amz-server-side-encryption-aws-kms-key-id", kmsKeyID),
        ]
    }

    private static func endpoint(of service: String, in region: String) throws(CommandFailure) -> APIEndpoint {
        let domain =
            region.hasPrefix("cn-") ? "amazonaws.com.cn" : region.hasPrefix("eusc-") ? "amazonaws.eu" : "amazonaws.com"
        return try RawSetting(text: region, origin: "s3-region").parse { _ throws(InvalidValue) in
            try parseEndpoint("https://\(service).\(region).\(domain)")
        }
    }

    private static func parseEndpoint(_ text: String) throws(InvalidValue) -> APIEndpoint {
        guard let endpoint = try? APIEndpoint.parse(text) else {
            throw InvalidValue("is not an address like https://s3.example.org:9000; it needs https, and takes no path")
        }
        return endpoint
    }

    private static func parseEndpointWithPath(_ text: String) throws(InvalidValue) -> (
        endpoint: APIEndpoint, path: String
    ) {
        let parts = text.trimmed.split(separator: "/", omittingEmptySubsequences: false)
        let segments = parts.dropFirst(3).filter { !$0.isEmpty }
        let isUnreserved = { (character: Character) in
            character.isASCII && (character.isLetter || character.isNumber || "-._~".contains(character))
        }
        guard let endpoint = try? APIEndpoint.parse(parts.prefix(3).joined(separator: "/")),
            segments.allSatisfy({ $0.allSatisfy(isUnreserved) && $0 != "." && $0 != ".." })
        else {
            throw InvalidValue(
                "is not an address like https://s3.example.org:9000 or https://example.org/storage/s3; it needs https")
        }
        return (endpoint, segments.map { "/" + $0 }.joined())
    }

    private static func parseIsVirtualHosted(_ text: String, endpoint: APIEndpoint?) throws(InvalidValue) -> Bool {
        guard ["path", "virtual"].contains(text) else { throw InvalidValue("is neither path nor virtual") }
        let isIPAddress =
            endpoint.map {
                $0.address.host.contains(":") || $0.address.host.allSatisfy { $0.isNumber || $0 == "." }
            } ?? false
        guard text == "path" || !isIPAddress else {
            throw InvalidValue("needs a DNS name in s3-endpoint-url, not an IP address")
        }
        return text == "virtual"
    }

    /// Validates a region name, which becomes part of a host name.
    private static func parseRegion(_ text: String) throws(InvalidValue) -> String {
        guard !text.isEmpty, text.lowercased().allSatisfy(isDNSLabelCharacter) else {
            throw InvalidValue("is not the name of a region, like eu-central-1")
        }
        return text
    }

    private static func isDNSLabelCharacter(_ character: Character) -> Bool {
        character.isASCII && (character.isLowercase || character.isNumber || character == "-")
    }
}
