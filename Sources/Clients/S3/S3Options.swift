package import ArgumentParser
package import CommandLine

/// The command-line flags for ``S3Settings``, shared by the node and by the commands that take an `s3://` address.
package struct S3Options: ParsableArguments {
    package static let title = "S3 (or the variables CONCLAVE_S3_...)"

    @Option(help: "Where a compatible store is: https://HOST:PORT, perhaps with a path. (default: AWS)")
    package var s3EndpointUrl: String?

    @Option(help: "Region of the bucket. (default: AWS_REGION, or us-east-1)")
    package var s3Region: String?

    @Option(help: "PEM file with the authorities of the store and its STS. (default: the system's)")
    package var s3CaFile: String?

    @Option(help: "File with an access key in AWS's format, as the profile 'default'. (default: the AWS_... variables)")
    package var s3CredentialsFile: String?

    @Option(help: "ARN of the role to assume for S3.")
    package var s3RoleArn: String?

    @Option(help: "File with the web identity token for that role.")
    package var s3WebIdentityTokenFile: String?

    @Option(help: "Where the role is assumed: https://HOST:PORT. (default: s3-endpoint-url, or AWS)")
    package var s3StsEndpointUrl: String?

    @Option(
        help:
            "Where requests name the bucket: path, or virtual for the host's name. (default: virtual at AWS, else path)"
    )
    package var s3AddressingStyle: String?

    @Option(
        help: "Encryption to ask the store for, if the bucket's policy requires that: AES256, aws:kms or aws:kms:dsse.")
    package var s3ServerSideEncryption: String?

    @Option(help: "The store's KMS key for that encryption. It implies aws:kms.")
    package var s3KmsKeyId: String?

    package init() {}

    /// Builds the settings from these flags, falling back to environment variables.
    package func makeSettings() throws(CommandFailure) -> S3Settings {
        try S3Settings(SettingsSource(flags: settingValues, environmentValue: EnvironmentVariables.text))
    }
}
