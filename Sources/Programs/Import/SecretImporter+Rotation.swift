package import AWSClient
package import CommandLine
internal import JSON

/// Keeps an import from replacing what a rotation has changed since the source was written.
extension SecretImporter {
    /// What an import may do to a secret whose current value differs from the source's.
    enum Replacement {
        case allowed
        /// The value is stored with the secret's current login.
        case keepsLogin
        /// The secret is left alone, for this reason.
        case refused(reason: String)
    }

    /// - Parameter description: The secret's response from ``describe(_:)``.
    func judgeReplacement(with value: FetchedSecretValue, _ name: String, description: SecretsAnswer) async throws
        -> Replacement
    {
        guard cluster.loginRule != nil, let json = description.json else { return .allowed }
        guard json["HasOwnedLogin"] != nil else {
            // The cluster cannot tell what another function has changed.
            guard case .bool(true)? = json["RotationEnabled"] else { return .allowed }
            return .refused(
                reason: "is kept, since it rotates; if the source's value is the one in use, add --new-login")
        }
        guard try await loginRefusal(of: value, by: .same, name) != nil else { return .allowed }
        return try await loginRefusal(of: value, by: .keep, name).map { .refused(reason: $0.reason) } ?? .keepsLogin
    }

    /// DescribeSecret, with `HasOwnedLogin` if the cluster guards a login in the secret.
    package func describe(_ name: String) async throws -> SecretsAnswer {
        try await cluster.call("DescribeSecret") { json in
            json.member("SecretId", name)
            json.member("CheckLogin", true)
        }
    }

    /// Asks whether the cluster would refuse the value for its login. Without a request token, nothing is stored.
    package func loginRefusal(of value: FetchedSecretValue, by rule: LoginRule, _ name: String) async throws
        -> InvalidValue?
    {
        var client = cluster
        client.loginRule = rule
        return try await client.call("PutSecretValue") { json in
            json.member("SecretId", name)
            Self.writeValue(value, to: &json)
        }.loginRefusal
    }
}

extension SecretsAnswer {
    var loginRefusal: InvalidValue? {
        guard code == LoginRule.refusalCode else { return nil }
        return InvalidValue("is kept. \(message ?? "") If \(NewLoginOption.advice)")
    }
}
