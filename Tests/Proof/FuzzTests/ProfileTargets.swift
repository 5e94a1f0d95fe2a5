import Crypto

@testable import AWSClient

extension FuzzTarget {
    /// AWS's configuration and credentials files.
    static let profiles = FuzzTarget(
        "profiles",
        texts: [
            "[default]\r\naws_access_key_id = A\r\naws_secret_access_key = B # c\r\n",
            "[default]\nservices: a\n; b\n[services a]\nsts =\n  endpoint_url = https://a.example\n",
        ]
    ) { input in
        let file = CredentialsFile(SecretBytes(copying: input.span.bytes), kind: .config)
        _ = try? file.credentials(of: "default", path: "fuzz")
        let config = file.config
        _ = config.nestedValues(of: "sts", in: "services a")
        return config.values(in: "default") != nil
    }
}
