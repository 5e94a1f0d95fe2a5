internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Keyring

/// A shell script that points AWS clients and Conclave's own commands at a local cluster. It contains the access key of
/// the account's root user.
struct ClientEnvironment {
    /// Prefixes of the lines that are regenerated at each start. Other lines, such as the access key and the user's
    /// additions, are kept.
    private static let generatedLinePrefixes = [
        "# Written by ", "unset ", "export AWS_CA_BUNDLE=", "export AWS_DEFAULT_REGION=", "export AWS_REGION=",
        "export NODE_EXTRA_CA_CERTS=",
        "export AWS_ENDPOINT_URL=", "export CONCLAVE_ENDPOINTS=", "export CONCLAVE_DATA_DIR=",
    ]
    /// Variables that would point clients at another account or endpoint.
    private static let variablesToUnset = [
        "AWS_SESSION_TOKEN", "AWS_PROFILE", "AWS_ENDPOINT_URL_SECRETS_MANAGER", "AWS_ENDPOINT_URL_IAM",
        "AWS_ENDPOINT_URL_STS",
        "AWS_ENDPOINT_URL_LAMBDA", "AWS_ENDPOINT_URL_KMS", "AWS_ENDPOINT_URL_SSM", "AWS_ENDPOINT_URL_CLOUDTRAIL",
        "AWS_ENDPOINT_URL_SIGNIN",
        "AWS_DEFAULT_PROFILE", "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", EnvironmentVariables.profile,
        EnvironmentVariables.appToken, EnvironmentVariables.appTokenFile,
    ]

    let file: String

    var exists: Bool { PrivateFile.exists(file) }

    /// Creates the file with the access key; ``update(region:authoritiesFile:endpoints:dataDirectory:)`` adds the rest.
    func create(_ credentials: AccessCredentials) throws {
        let lines = SecretBytes(
            "export AWS_ACCESS_KEY_ID=\(credentials.accessKeyID)\nexport AWS_SECRET_ACCESS_KEY=", credentials.secret,
            "\n")
        try PrivateFile.write(lines.bytes, to: file)
    }

    /// Returns the root user's access key; nil if it has been removed from the file.
    func rootKey() throws -> AccessCredentials? {
        try PrivateFile.read(file).withUnsafeBytes { text in
            func value(_ name: String) -> UnsafeRawBufferPointer? {
                let start = "export \(name)=".utf8
                let line = text.split(separator: UInt8(ascii: "\n")).last { $0.starts(with: start) }
                return line.map { UnsafeRawBufferPointer(rebasing: $0.dropFirst(start.count)) }
            }
            guard let id = value("AWS_ACCESS_KEY_ID"), let secret = value("AWS_SECRET_ACCESS_KEY") else { return nil }
            return AccessCredentials(
                accessKeyID: String(decoding: id, as: UTF8.self), secret: SecretBytes(copying: secret))
        }
    }

    /// Rewrites the generated lines. Some are for particular clients: the JavaScript and Rust SDKs read only
    /// AWS_REGION, and Node.js takes its CA from NODE_EXTRA_CA_CERTS.
    ///
    /// - Parameter dataDirectory: The data directory of the node that operator commands connect to.
    func update(region: String, caFile: String, endpoints: [String], dataDirectory: String) throws {
        let quotedCAFile = caFile.shellQuoted
        let generatedLines = """
            # Written by Conclave: source this, then use any AWS client.
            unset \(Self.variablesToUnset.joined(separator: " "))
            export AWS_ENDPOINT_URL=\(endpoints[0])
            export CONCLAVE_ENDPOINTS=\(endpoints.joined(separator: ","))
            export CONCLAVE_DATA_DIR=\(dataDirectory.shellQuoted)
            export AWS_CA_BUNDLE=\(quotedCAFile)
            export NODE_EXTRA_CA_CERTS=\(quotedCAFile)
            export AWS_REGION=\(region)
            export AWS_DEFAULT_REGION=\(region)

            """
        try PrivateFile.write(SecretBytes(generatedLines, try preservedLines(), "").bytes, to: file)
    }

    private func preservedLines() throws -> SecretBytes {
        try PrivateFile.read(file).withUnsafeBytes { text in
            let lines = text.split(separator: UInt8(ascii: "\n")).filter { line in
                !Self.generatedLinePrefixes.contains { line.starts(with: $0.utf8) }
            }
            return SecretBytes(count: lines.reduce(0) { $0 + $1.count + 1 }) { output in
                var end = 0
                for line in lines {
                    UnsafeMutableRawBufferPointer(rebasing: output[end...]).copyMemory(
                        from: UnsafeRawBufferPointer(rebasing: line))
                    end += line.count + 1
                    output[end - 1] = UInt8(ascii: "\n")
                }
            }
        }
    }
}
