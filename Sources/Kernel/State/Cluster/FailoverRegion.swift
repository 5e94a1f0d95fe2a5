/// A paired region whose calls this cluster answers: the two have a standby rule and share accounts (regions.md R31).
package struct FailoverRegion: Equatable, Sendable {
    package let name: String
    /// Whether this cluster has taken over from the region, by a promotion or a switch-over.
    package let isPromoted: Bool
    /// Whether this cluster is the region's standby.
    package let isStandby: Bool

    package init(name: String, isPromoted: Bool, isStandby: Bool) {
        self.name = name
        self.isPromoted = isPromoted
        self.isStandby = isStandby
    }
}

/// What a call for a ``FailoverRegion`` finds under a name (regions.md R32).
package enum FailoverCoverage: Equatable, Sendable {
    /// An item that both regions have.
    case replicated(isReplica: Bool)
    /// No item, under a rule. Only the rule's primary may create one.
    case missing(isCreatable: Bool)
    /// An item under a rule that is not the other region's item of that name.
    case unrelated
    /// No rule covers the name.
    case outsideRule
}

extension StateStore {
    /// - Parameter account: If given, only the regions that share this account.
    package func failoverRegions(sharing account: AccountID? = nil) throws -> [FailoverRegion] {
        try schema.pairedClusters?.failoverRegions(sharing: account, in: self) ?? []
    }

    /// A prefix is ``FailoverCoverage/missing(isCreatable:)`` if a rule covers any name under it.
    package func failoverCoverage(of item: ItemSelector, for region: String) throws -> FailoverCoverage {
        try schema.pairedClusters?.failoverCoverage(of: item, for: region, in: self) ?? .outsideRule
    }
}
