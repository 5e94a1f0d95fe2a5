package import API
internal import Policies
package import State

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
    package var namePrefixes: [String] { prefixes.filter { !$0.isEmpty } }
    package var isEmpty: Bool { ids.isEmpty && prefixes.isEmpty }

    package func resources(for call: Call) throws(APIError) -> any WatchableResources {
        guard prefixes.allSatisfy({ $0.isEmpty || SecretName($0) != nil }) else { throw .invalidName }
        let addresses = try ids.map { id throws(APIError) in
            guard let address = try call.target(id).address else {
                throw APIError(
                    .invalidParameter,
                    "SecretIds has an ARN of another region. Watch that secret there, or watch its replica by name.")
            }
            return address
        }
        return WatchedSecrets(addresses, prefixes: prefixes, in: call.account)
    }

    package func readableNames(for call: Call) throws(APIError) -> [ResourceKey] {
        var names: [ResourceKey] = []
        for id in ids {
            guard let address = try call.target(id).address else { continue }
            let check = try call.services.authorizer.check(.secret(.missing(address), id: id), call)
            if try check.isAllowed(.getSecretValue) { names.append(address.key.resource) }
        }
        return names
    }

    package func hasReadableItem(under prefix: String, _ call: Call) throws(APIError) -> Bool {
        var query = ListQuery(account: call.account)
        query.order = .name
        query.namePrefix = prefix
        query.includesScheduled = true
        query.examinedMax = 100
        let page = try call.store.runQuery { [query] in try $0.secrets.list(query, through: call.items) }
        for record in page.records {
            let name = record.key.resource.name
            let check = try call.services.authorizer.check(.secret(try call.target(name), id: name), call)
            for action in [.getSecretValue, Action("secretsmanager:DescribeSecret")] where try check.isAllowed(action) {
                return true
            }
        }
        return false
    }
}
