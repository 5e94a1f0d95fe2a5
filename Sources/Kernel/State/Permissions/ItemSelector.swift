/// The secrets or parameters that a call is about, for asking whether a standby has taken them over.
package struct ItemSelector: Sendable {
    package enum Kind: Sendable { case secret, parameter }

    package enum Match: Sendable {
        /// The item of that name, or the name if there is none. The answer can reveal that the item exists.
        case item
        /// The name, judged by the standby rules alone.
        case name
        /// All names with this prefix, judged by the standby rules alone.
        case prefix
    }

    package let kind: Kind
    package let key: ResourceKey
    package let match: Match

    package init(_ kind: Kind, _ key: ResourceKey, match: Match = .item) {
        self.kind = kind
        self.key = key
        self.match = match
    }
}

extension ResourceFilter {
    package func selectors(of kind: ItemSelector.Kind) -> [ItemSelector] {
        names.map { ItemSelector(kind, $0, match: .name) } + prefixes.map { ItemSelector(kind, $0, match: .prefix) }
    }
}

extension StateStore {
    /// Returns the standby to which this region has lost one of the items; nil if it still serves them all.
    package func standby(thatTookOver items: [ItemSelector]) throws -> String? {
        try permissions().takenOverBy.first { try schema.pairedClusters?.hasLost(items, to: $0, in: self) == true }
    }
}
