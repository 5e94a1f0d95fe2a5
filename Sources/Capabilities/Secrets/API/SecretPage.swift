package import API
internal import State

/// A page of a list of secrets, and the token of the next one.
package struct SecretPage: Sendable {
    package let records: [SecretRecord]
    /// `nil` on the last page. An empty page may still have a token, since each call examines a limited number of
    /// records.
    package let nextToken: String?
}

extension Call {
    package func list(
        _ query: ListQuery, of content: ItemGate.ListContent, token: String?, _ scope: PageTokens.Scope,
        where isIncluded: @escaping @Sendable (SecretRecord) -> Bool
    ) throws(APIError) -> Reply<SecretPage> {
        var query = query
        if let token {
            guard let cursor = ListCursor(try services.pageTokens.cursor(in: token, scope, now: now)) else {
                throw .invalidNextToken
            }
            query.cursor = cursor
        }
        let prefix = ResourceKey(account: account, name: query.namePrefix)
        return try withAPIErrors { () throws(StateFailure) in
            try state.list(query, through: items, where: isIncluded)
        }.map { page throws(APIError) in
            if page.records.isEmpty, page.next == nil, token == nil {
                if !prefix.name.isEmpty { try items.checkEmptyPage(of: .secret, under: prefix.name) }
                // The standby may have created matching secrets since it took over.
                if content == .values { try items.requireCurrent([ItemSelector(.secret, prefix, match: .prefix)]) }
            }
            return SecretPage(
                records: page.records,
                nextToken: page.next.map { services.pageTokens.token(cursor: $0.bytes, scope, now: now) })
        }
    }
}
