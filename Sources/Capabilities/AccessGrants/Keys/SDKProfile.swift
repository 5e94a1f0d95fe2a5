internal import AWSClient
internal import CommandLine
internal import Crypto
internal import HTTPClient

/// A profile with an access key, for a program whose AWS SDK calls the cluster and cannot read a token.
struct SDKProfile {
    /// Never `default` or `conclave`, which would apply without being selected.
    let name: String
    private let connection: KeyConnection
    private let caPath: String?

    /// - Parameter caPath: The creator's CA file, as an absolute path.
    init(user: String, connection: KeyConnection, caPath: String?) {
        name = "conclave-" + user.map { "=,".contains($0) ? "-" : $0 }
        self.connection = connection
        self.caPath = caPath
    }

    var instructions: String {
        let caStep =
            caPath.map { " The program needs a copy of \($0); correct ca_bundle if its path differs." }
            ?? " Set its ca_bundle to a file with the cluster's CA."
        return """
            Add the profile to the program's ~/.aws/config, with mode 0600.\(connection.needsSystemCAs ? "" : caStep) \
            Select it in code and pass the endpoint there; with AWS_PROFILE, the program's calls for S3 would come here too:
              boto3.Session(profile_name="\(name)").client("secretsmanager", endpoint_url="\(connection.endpoints[0].url)")
            """
    }

    /// Starts with an empty line, since the file that it is appended to may lack a final newline.
    func text(accessKeyID: String, secret: SecretBytes) -> SecretBytes {
        let endpoint = connection.endpoints[0]
        let settings: [String?] = [
            "region = \(connection.region)",
            "endpoint_url = \(endpoint.url)",
            SharedConfig.nodeList(connection.endpoints, beside: endpoint).map { "\(SharedConfig.nodesKey) = \($0)" },
            connection.needsSystemCAs ? nil : caPath.map { "ca_bundle = \($0)" } ?? "# ca_bundle = /path/to/ca.pem",
        ]
        return SecretBytes(
            "\n[\(SharedConfig.section(ofProfile: name))]\naws_access_key_id = \(accessKeyID)\naws_secret_access_key = ",
            secret, settings.compactMap { $0.map { "\n" + $0 } }.joined())
    }
}
