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
        _ query: ListQuery, token: String?, _ scope: PageTokens.Scope,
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
            try state.list(query) { try isIncluded($0) && reaches(ItemSelector(.secret, $0.key.resource)) }
        }.map { page throws(APIError) in
            if page.records.isEmpty, page.next == nil, token == nil, !prefix.name.isEmpty {
                try requireReachable(ItemSelector(.secret, prefix, match: .prefix))
            }
            return SecretPage(
                records: page.records,
                nextToken: page.next.map { services.pageTokens.token(cursor: $0.bytes, scope, now: now) })
        }
    }
}
