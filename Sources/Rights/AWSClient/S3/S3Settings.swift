package import CommandLine
internal import Encodings

/// Which store has the `s3://` addresses, and as whom it is called. docs/run/settings.md explains the settings.
package struct S3Settings: Sendable {
    /// Nil for AWS.
    private let endpoint: APIEndpoint?
    /// Of the endpoint's URL, without a slash at its end.
    private let basePath: String
    private let endpointOfAWS: APIEndpoint
    /// Whether the bucket is in the host's name; nil to choose by the endpoint.
    private let isVirtualHosted: Bool?
    /// What a request that creates an object says of its encryption.
    let encryptionHeaders: [(name: String, value: String)]
    let region: String
    let tls: ClientTLS
    /// Gets the credentials.
    let signIn: ClientSettings

    /// Reads no file: a key that is wrong for S3 must not keep a node from serving.
    package init(_ source: SettingsSource) throws(CommandFailure) { try self.init(source, variable: Variables.text) }

    /// Reads the files of the key and of the authorities.
    package func checkFiles() throws(CommandFailure) {
        if let file = tls.authorities { _ = try TextFile.readPEM(file) }
        do throws(ClientFailure) { _ = try signIn.identity.userCredentials() } catch { throw CommandFailure(description: error.description) }
    }

    /// - Parameter variable: For the variables of AWS's tools.
    init(_ source: SettingsSource, variable: (String) -> String?) throws(CommandFailure) {
        let base = try source.read("s3-endpoint-url", Self.endpointWithPath)
        let endpoint = base?.endpoint
        basePath = base?.path ?? ""
        isVirtualHosted = try source.read("s3-addressing-style") { text throws(Objection) in
            guard ["path", "virtual"].contains(text) else { throw Objection("is neither path nor virtual") }
            let isIPAddress = endpoint.map { $0.address.host.contains(":") || $0.address.host.allSatisfy { $0.isNumber || $0 == "." } } ?? false
            guard text == "path" || !isIPAddress else { throw Objection("needs a DNS name in s3-endpoint-url, not an IP address") }
            return text == "virtual"
        }
        encryptionHeaders = try Self.encryptionHeaders(source)
        // Variables that are set for another server, such as this cluster, are not shown to the store.
        let isForOther = variable("AWS_ENDPOINT_URL").map { endpoint == nil || (try? Self.endpointWithPath($0))?.endpoint != endpoint } ?? false
        func ofAWS(_ name: String) -> Given? { isForOther ? nil : variable(name).map { Given(text: $0, origin: name) } }

        let region = try (source.given("s3-region") ?? ofAWS("AWS_REGION") ?? ofAWS("AWS_DEFAULT_REGION"))?.read(Self.region) ?? "us-east-1"
        let authorities = try source.read("s3-ca-file", Reader.file)
        let (keyFile, tokenFile) = (try source.read("s3-credentials-file", Reader.file), try source.read("s3-web-identity-token-file", Reader.file))
        var role = source.given("s3-role-arn")
        let identity: ClientIdentity
        switch (keyFile, tokenFile) {
        case (_?, _?): throw CommandFailure(description: "s3-credentials-file and s3-web-identity-token-file exclude each other; give one of them")
        case (let file?, nil): identity = .profile("default", file: file)
        case (nil, let file?): identity = .webIdentity(tokenFile: file)
        case (nil, nil) where ofAWS("AWS_ACCESS_KEY_ID") != nil: identity = .variables
        case (nil, nil):
            guard let file = ofAWS("AWS_WEB_IDENTITY_TOKEN_FILE") else {
                throw CommandFailure(
                    description: "no credentials for S3: give s3-credentials-file, or s3-role-arn and s3-web-identity-token-file"
                        + (isForOther ? "; the AWS_... variables do not count, because AWS_ENDPOINT_URL names another server" : ""))
            }
            (identity, role) = (.webIdentity(tokenFile: file.text), role ?? ofAWS("AWS_ROLE_ARN"))
        }
        if role == nil, case .webIdentity(let file) = identity {
            throw CommandFailure(description: "no role for the token in '\(file)': give s3-role-arn")
        }
        let (sts, stsOfAWS) = (try source.read("s3-sts-endpoint-url", Self.endpoint), try Self.endpoint(of: "sts", in: region))
        var signIn = ClientSettings(endpoint: sts ?? endpoint ?? stsOfAWS, region: region, authoritiesFile: authorities, identity: identity)
        signIn.roleARN = try role?.read(ClientSettings.roleARN)
        endpointOfAWS = try Self.endpoint(of: "s3", in: region)
        (self.endpoint, self.region, self.signIn) = (endpoint, region, signIn)
        tls = ClientTLS(authorities: authorities, advice: "name the store's certificate authority in s3-ca-file")
    }

    /// Where a bucket is, and how its paths begin. By default AWS has the bucket in the host's name if a certificate can match that, and other
    /// stores have it in the path.
    func place(of bucket: String) -> (endpoint: APIEndpoint, path: String) {
        let base = endpoint ?? endpointOfAWS
        guard isVirtualHosted ?? (endpoint == nil && bucket.allSatisfy(Self.isOfLabel)),
            let own = try? APIEndpoint.read("https://\(bucket).\(base.hostHeader)")
        else { return (base, "\(basePath)/\(bucket)") }
        return (own, basePath)
    }

    private static func encryptionHeaders(_ source: SettingsSource) throws(CommandFailure) -> [(name: String, value: String)] {
        let algorithm = try source.read("s3-server-side-encryption") { text throws(Objection) in
            guard ["AES256", "aws:kms", "aws:kms:dsse"].contains(text) else { throw Objection("is not one of AES256, aws:kms and aws:kms:dsse") }
            return text
        }
        let key = try source.read("s3-kms-key-id") { text throws(Objection) in
            guard !text.isEmpty, text.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) else { throw Objection("is not the id or ARN of a key") }
            guard algorithm != "AES256" else { throw Objection("does not go with s3-server-side-encryption AES256") }
            return text
        }
        guard let key else { return algorithm.map { [("x-amz-server-side-encryption", $0)] } ?? [] }
        return [("x-amz-server-side-encryption", algorithm ?? "aws:kms"), ("x-amz-server-side-encryption-aws-kms-key-id", key)]
    }

    private static func endpoint(of service: String, in region: String) throws(CommandFailure) -> APIEndpoint {
        let domain = region.hasPrefix("cn-") ? "amazonaws.com.cn" : region.hasPrefix("eusc-") ? "amazonaws.eu" : "amazonaws.com"
        return try Given(text: region, origin: "s3-region").read { _ throws(Objection) in try endpoint("https://\(service).\(region).\(domain)") }
    }

    private static func endpoint(_ text: String) throws(Objection) -> APIEndpoint {
        guard let endpoint = try? APIEndpoint.read(text) else {
            throw Objection("is not an address like https://s3.example.org:9000; it needs https, and takes no path")
        }
        return endpoint
    }

    private static func endpointWithPath(_ text: String) throws(Objection) -> (endpoint: APIEndpoint, path: String) {
        let parts = text.trimmed.split(separator: "/", omittingEmptySubsequences: false)
        let segments = parts.dropFirst(3).filter { !$0.isEmpty }
        let isPlain = { (character: Character) in character.isASCII && (character.isLetter || character.isNumber || "-._~".contains(character)) }
        guard let endpoint = try? APIEndpoint.read(parts.prefix(3).joined(separator: "/")),
            segments.allSatisfy({ $0.allSatisfy(isPlain) && $0 != "." && $0 != ".." })
        else { throw Objection("is not an address like https://s3.example.org:9000 or https://example.org/storage/s3; it needs https") }
        return (endpoint, segments.map { "/" + $0 }.joined())
    }

    /// It becomes a part of a host's name.
    private static func region(_ text: String) throws(Objection) -> String {
        guard !text.isEmpty, text.lowercased().allSatisfy(isOfLabel) else { throw Objection("is not the name of a region, like eu-central-1") }
        return text
    }

    private static func isOfLabel(_ character: Character) -> Bool {
        character.isASCII && (character.isLowercase || character.isNumber || character == "-")
    }
}
