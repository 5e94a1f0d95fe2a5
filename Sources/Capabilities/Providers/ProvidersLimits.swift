internal import Access
internal import Operator

/// This capability's limits, for docs/reference/limits.md.
enum ProvidersLimits {
    static let sections = [
        LimitSection(
            "Identity providers and sign-in",
            [
                .count(ProviderRule.countMax, "Allowed providers of a region"),
                .count(ProviderRule.hostCountMax, "Hosts in --allow-host of a provider"),
                .seconds(ProviderClient.timeoutSeconds, "Time for a request to a provider"),
                .bytes(DiscoveryDocument.byteCountMax, "A provider's OpenID discovery document"),
                .bytes(JSONWebKeySet.byteCountMax, "A provider's key set (JWKS)"),
                .count(JSONWebKeySet.keyCountMax, "Keys in a provider's key set"),
                .characters(WebIdentityToken.characterCountMax, "A provider's token"),
            ])
    ]
}
