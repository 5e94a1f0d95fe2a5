internal import API
internal import Access
internal import Replicas
internal import Secrets
internal import State

/// Pagination for ListSecrets and BatchGetSecretValue.
extension Call {
    func list(
        _ query: ListQuery, _ filters: FilterSet, of content: ItemGate.ListContent, token: String?,
        _ scope: PageTokens.Scope
    ) throws(APIError)
        -> Reply<SecretPage>
    {
        var query = query
        query.namePrefix = filters.namePrefix
        return try list(query, of: content, token: token, scope) { [region = services.scope.region] record in
            filters.matches(
                name: record.name.rawValue, description: record.description, tags: record.tags ?? [],
                primaryRegion: record.replication?.visiblePrimaryRegion(in: region))
        }
    }
}

extension Filter {
    /// The parameters that a page token is bound to. The values are prefixed with their count, so that no two filters
    /// produce the same list.
    var tokenParameters: [String] { [key ?? "", String(values?.count ?? -1)] + (values ?? []) }
}
