internal import KMS
internal import Policies
internal import Replicas
package import State

/// A region's customer keys of KMS that matter to clients after a takeover. Part of ``RegionFacts``.
package struct KeyFacts: Codable, Equatable, Sendable {
    struct List: Codable, Equatable, Sendable {
        var count: Int
        /// The ARNs of the first keys, each with an alias if it has one.
        var names: [String]

        var text: String {
            names.joined(separator: ", ") + (count > names.count ? " and \(count - names.count) more" : "")
        }
    }

    /// The keys of all accounts, which is what collecting these facts reads.
    package var totalCount: Int
    /// The encryption keys of the accounts under an outgoing rule. The standby cannot decrypt their ciphertexts.
    var underRule: List
    /// The signing and HMAC keys of those accounts. Nil from releases that have none.
    var signingUnderRule: List?
    /// The keys of the accounts under an incoming rule whose policy denies calls that are signed for the primary.
    var denyingPrimary: List
}

extension KeyFacts {
    /// Reads every key, so call it off the event loop.
    package init(in store: StateStore, for region: String) throws {
        let keys = try store.kms.keys { _ in true }
        func list(_ direction: StandbyRecord.Direction, where isIncluded: (KeyRecord) -> Bool) throws -> List {
            let rules = try store.standby.records(direction).first { $0.region == region }?.rules ?? []
            let selected = keys.filter { key in
                rules.contains { $0.account == nil || $0.account == key.id.account } && isIncluded(key)
            }
            let listed = selected.prefix(RegionFacts.listedMax).map(\.id)
            let aliases = try Set(listed.map(\.account)).flatMap { try store.kms.aliases(of: $0) }
            let names = listed.map { id in
                id.arn(in: store.scope) + (aliases.first { $0.key == id }.map { " (\($0.name))" } ?? "")
            }
            return List(count: selected.count, names: names)
        }
        totalCount = keys.count
        underRule = try list(.outgoing) { $0.spec == .symmetric }
        signingUnderRule = try list(.outgoing) { $0.spec != .symmetric }
        denyingPrimary = try list(.incoming) {
            guard $0.spec == .symmetric else { return false }
            return (try? Policy(stored: $0.policy, for: .key))?.deniesMore(in: region, than: store.scope.region) ?? true
        }
    }
}
