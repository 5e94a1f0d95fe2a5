package import Policies
package import State

/// What makes a call a failover call: it is signed for a ``FailoverRegion``, or names one of its ARNs (regions.md R31).
///
/// Such a call runs as a local one, with local ARNs. It differs in three places: policies also judge its
/// ``variants``, the ``ItemGate`` limits its items, and the ARNs of its response are rewritten.
package final class FailoverContext: Sendable {
    /// A form of the request, other than the local one, that policies judge (regions.md R33).
    package struct Variant: Sendable {
        /// The region in the ARNs.
        package let resourceRegion: String
        /// The value of `aws:RequestedRegion`.
        package let requestedRegion: String
        /// If false, only a Deny counts.
        package let needsAllow: Bool

        /// Whether this variant's decision replaces the one so far.
        package func overrides(_ current: Decision, with decision: Decision) -> Bool {
            (needsAllow || decision.isForbidden) && decision.isStricter(than: current)
        }
    }

    package let region: FailoverRegion
    package let services: Services
    package let variants: [Variant]
    /// Whether the call is signed for ``region``, and not for this cluster's.
    let isSignedForRegion: Bool

    /// - Returns: Nil unless this cluster answers the account's calls for that region.
    package init?(region name: String, account: AccountID, isSignedForRegion: Bool = false, _ services: Services)
        throws(APIError)
    {
        let regions = try services.state.store.runQuery { try $0.failoverRegions(sharing: account) }
        guard let region = regions.first(where: { $0.name == name }) else { return nil }
        self.region = region
        self.services = services
        self.isSignedForRegion = isSignedForRegion
        let local = services.scope.region
        variants = [
            Variant(resourceRegion: name, requestedRegion: name, needsAllow: !region.isPromoted),
            Variant(resourceRegion: name, requestedRegion: local, needsAllow: false),
            Variant(resourceRegion: local, requestedRegion: name, needsAllow: false),
        ]
    }

    /// The scope of the other region's ARNs.
    package var scope: ARNScope { ARNScope(partition: services.scope.partition, region: region.name) }

    /// Returns the strictest of the local decision and those of the ``variants``.
    package func restrict(_ localDecision: Decision, by decide: (Variant) -> Decision) -> Decision {
        variants.reduce(localDecision) { current, variant in
            let decision = decide(variant)
            return variant.overrides(current, with: decision) ? decision : current
        }
    }

    package func coverage(of item: ItemSelector) throws(APIError) -> FailoverCoverage {
        try services.state.store.runQuery { try $0.failoverCoverage(of: item, for: region.name) }
    }

    /// Whether the other region's account with this number is the same account.
    package func shares(_ account: AccountID) throws(APIError) -> Bool {
        try services.state.store.runQuery { try $0.failoverRegions(sharing: account) }.contains {
            $0.name == region.name
        }
    }
}
