internal import Access
internal import Operator

/// This capability's limits, for docs/reference/limits.md.
enum ProvidersLimits {
    static let sections = [
        LimitSection(
            "Identity providers and sign-in",
            [
                .count(ProviderRule.countMax, "Allowed providers of a region"),
                .count(ProviderRule.hostCountMax, "Further hosts of a provider"),
                .seconds(ProviderClient.timeoutSeconds, "Time for a request to a provider"),
                .bytes(DiscoveryDocument.byteCountMax, "A discovery document"),
                .bytes(JSONWebKeySet.byteCountMax, "A key set"),
                .count(JSONWebKeySet.keyCountMax, "Keys in a key set"),
                .characters(WebIdentityToken.characterCountMax, "A provider's token"),
            ])
    ]
}
