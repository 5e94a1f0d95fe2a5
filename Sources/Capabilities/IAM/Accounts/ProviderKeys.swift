internal import CommandLine
internal import API
internal import Access
internal import Encodings
internal import Identities
internal import Operator
internal import Providers
internal import State

/// The operator's view of the keys with which an OpenID Connect provider signs its tokens.
package struct ProviderKeys: Codable, Equatable, Sendable {
    /// The provider's ARN.
    package let provider: String
    /// The IDs of the registered keys.
    package let keys: [String]
    /// True if no keys are registered and this region fetches them from the issuer; otherwise nil.
    package var keysFetched: Bool?
}

/// Manages the signing keys of OpenID Connect providers. AWS fetches them from the provider. A cluster does too if its
/// operator allows it, but keys that the operator registers take precedence.
extension AccountManager {
    package func providerKeys(of arn: String) async throws -> ProviderKeys {
        try await services.stateHandle.catchUpUnlessStalled()
        let provider = try provider(arn)
        if let keySet = provider.keySet { return ProviderKeys(provider: arn, keys: try JSONWebKeySet(keySet).keyIDs) }
        let isFetched = try services.state.component(IdentityProviders.self).allows("https://\(provider.url)")
        return ProviderKeys(provider: arn, keys: [], keysFetched: isFetched ? true : nil)
    }

    /// Replaces the provider's registered key set.
    package func setProviderKeys(_ text: String, of arn: String) async throws {
        let keySet: JSONWebKeySet
        do throws(JSONWebKeySetError) { keySet = try JSONWebKeySet(text) } catch { throw CommandFailure("\(error)") }
        try await services.stateHandle.catchUpUnlessStalled()
        _ = try provider(arn)
        try await changeIdentities(try Self.account(ofProvider: arn)) { identities throws(IdentityFailure) in
            try identities.setKeySet(keySet.json, ofOpenIDProvider: arn)
        }
    }

    func removeProviderKeys(of arn: String) async throws {
        try await services.stateHandle.catchUpUnlessStalled()
        guard try provider(arn).keySet != nil else { return }
        try await changeIdentities(try Self.account(ofProvider: arn)) { identities throws(IdentityFailure) in
            try identities.removeKeySet(ofOpenIDProvider: arn)
        }
    }

    private func provider(_ arn: String) throws -> OpenIDProvider {
        let id = try Self.account(ofProvider: arn)
        guard let account = try services.identities.account(id) else { throw CommandFailure.noAccount(id) }
        do throws(IdentityFailure) { return try account.identities.openIDProvider(arn) } catch {
            throw CommandFailure(
                "there is no \(arn); 'conclave with aws iam list-open-id-connect-providers' shows those that there are")
        }
    }

    private static func account(ofProvider arn: String) throws(CommandFailure) -> AccountID {
        guard let parsed = ARN(arn), parsed.resource.hasPrefix("oidc-provider/"), let id = AccountID(parsed.account)
        else {
            throw CommandFailure(
                "'\(arn)' is not the ARN of a provider, like arn:aws:iam::123456789012:oidc-provider/kubernetes.example.org"
            )
        }
        return id
    }
}
