internal import AWSClient
internal import CommandLine
internal import Crypto
internal import HTTPClient

/// The variables that point the program of `conclave with` at one node, and the inherited ones that it must not see.
struct ToolEnvironment {
    /// The variables that locate further files from which AWS's SDKs read settings and keys.
    private static let fileNames = ["AWS_SHARED_CREDENTIALS_FILE", "BOTO_CONFIG"]

    let settings: ClientSettings
    let node: APIEndpoint
    let credentials: AccessCredentials
    let caBundle: String?
    let configFile: String
    /// Nil if the program keeps its `PATH`.
    let searchPath: String?

    /// AWS's settings, and Conclave's other credentials, so that a nested `conclave` uses the program's connection too.
    var hiddenNames: Set<String> {
        var names = EnvironmentVariables.credentialNames.union(settings.identity.fileVariables)
        _ = EnvironmentVariables.entries { name in
            // Terraform's AWS provider has endpoint variables of its own, like TF_AWS_STS_ENDPOINT.
            if name.hasPrefix("AWS_") || name.hasPrefix("TF_AWS_") && name.hasSuffix("_ENDPOINT") { names.insert(name) }
            return false
        }
        return names.filter { !AWSCLISettings.keepsVariable($0) }
    }

    func variables() throws(ClientFailure) -> SecretVariables {
        var texts = [
            "AWS_ACCESS_KEY_ID": credentials.accessKeyID, "AWS_REGION": settings.region,
            "AWS_DEFAULT_REGION": settings.region, "AWS_ENDPOINT_URL": node.url, "AWS_EC2_METADATA_DISABLED": "true",
        ]
        texts["AWS_SESSION_TOKEN"] = credentials.sessionToken
        texts["AWS_CA_BUNDLE"] = caBundle
        texts["AWS_CONFIG_FILE"] = configFile
        texts["PATH"] = searchPath
        // Go's SDK ignores AWS_ENDPOINT_URL for the STS client with which it gets credentials.
        for service in AWSService.allCases { texts[service.endpointVariable] = node.url }
        for name in Self.fileNames { texts[name] = "/dev/null" }
        if let exceptions = node.proxyExceptionsForOtherPrograms {
            for name in ["no_proxy", "NO_PROXY"] { texts[name] = exceptions }
        }
        var values = texts.mapValues { SecretBytes(utf8: $0) }
        values["AWS_SECRET_ACCESS_KEY"] = credentials.secret
        var variables = SecretVariables(inheritedNames: [])
        for (name, value) in values { try variables.set(.init(name: name, value: value, origin: "its value")) }
        return variables
    }
}
