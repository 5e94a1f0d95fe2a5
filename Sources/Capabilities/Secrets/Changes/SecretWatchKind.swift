package import API
internal import Policies
internal import State

/// The members of a watch request that select secrets.
package struct SecretWatchKind: WatchKind {
    package static var usage: (members: String, hint: String?) {
        ("SecretIds or Prefixes", "The empty prefix stands for all secrets.")
    }
    package static var changesMember: StaticString { "Changes" }
    package static var requiredComponents: [any Component.Type] { Service.secretComponents }

    private let ids: [String]
    private let prefixes: [String]

    package init(reading members: inout Members) {
        ids = members.optional("SecretIds", StringListShape(count: 0...1_000, element: StringShape(1...2_048))) ?? []
        prefixes =
            members.optional(
                "Prefixes", StringListShape(count: 0...100, element: StringShape(0...StateLimits.nameBytesMax))) ?? []
    }

    package var itemIDs: [String] { ids }
    package var isEmpty: Bool { ids.isEmpty && prefixes.isEmpty }

    package func resources(for call: Call) throws(APIError) -> any WatchableResources {
        guard prefixes.allSatisfy({ $0.isEmpty || SecretName($0) != nil }) else { throw .invalidName }
        let addresses = try ids.map { id throws(APIError) in
            guard let address = try call.target(id).address else {
                throw APIError(
                    .invalidParameter,
                    "SecretIds has an ARN of another region. Watch that secret there, or watch its replica by name.")
            }
            if call.failover != nil,
                try call.services.authorizer.check(.secret(.missing(address), id: id), call).isAllowed(.getSecretValue)
            {
                try call.requireReachable(ItemSelector(.secret, address.key.resource))
            }
            return address
        }
        let watched = WatchedSecrets(addresses, prefixes: prefixes, in: call.account)
        try call.requireNotTakenOver(watched.filter.selectors(of: .secret))
        for prefix in prefixes where call.failover != nil && !prefix.isEmpty {
            let folder = ResourceKey(account: call.account, name: prefix)
            try call.requireReachable(ItemSelector(.secret, folder, match: .prefix)) { () throws(APIError) in
                try Self.hasReadableSecret(under: prefix, call)
            }
        }
        return watched
    }

    /// Examines only the first secrets, since it runs on the event loop.
    private static func hasReadableSecret(under prefix: String, _ call: Call) throws(APIError) -> Bool {
        var query = ListQuery(account: call.account)
        query.order = .name
        query.namePrefix = prefix
        query.includesScheduled = true
        query.examinedMax = 100
        let page = try call.store.runQuery { [query] in try $0.secrets.list(query) }
        for record in page.records where try call.reaches(ItemSelector(.secret, record.key.resource)) {
            let name = record.key.resource.name
            let check = try call.services.authorizer.check(.secret(try call.target(name), id: name), call)
            for action in [.getSecretValue, Action("secretsmanager:DescribeSecret")] where try check.isAllowed(action) {
                return true
            }
        }
        return false
    }
}
