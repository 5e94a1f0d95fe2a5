package import ByteCodec
package import Crypto
package import ParameterStore
package import Secrets
package import State

/// Ranks the regions that compete to be the primary of a secret or the home of the accounts. All regions follow the one
/// with the higher rank.
struct PromotionRank: Comparable {
    /// The epoch of the promotion that gave the region its role; 0 if the role never moved.
    var promotionEpoch: UInt32
    /// Breaks the tie between two regions that were promoted independently.
    var region: String

    /// The lowest promotion epoch that outranks this one. Saturates, since epochs come from other clusters and must not
    /// cause an overflow trap.
    var nextPromotionEpoch: UInt32 { min(promotionEpoch, .max - 1) + 1 }

    static func < (left: PromotionRank, right: PromotionRank) -> Bool {
        (left.promotionEpoch, left.region) < (right.promotionEpoch, right.region)
    }
}

/// The stored record of this region's takeover from another region.
package struct Promotion: Equatable, Sendable {
    package var epoch: UInt32
    package var at: Timestamp

    package init(epoch: UInt32, at: Timestamp) {
        self.epoch = epoch
        self.at = at
    }
}

extension Promotion: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(epoch: try reader.number(), at: try reader.timestamp())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(epoch)
        bytes.write(at)
    }
}

/// What this region would take over from a lost region.
package struct PromotionPlan: Sendable {
    /// The promotion's epoch, which is higher than every epoch that this region knows.
    package var epoch: UInt32 = 1
    package var replicas: [(account: AccountID, secret: SecretReference)] = []
    /// How many of `replicas` lose their rotation, since no standby rule covers them.
    package var replicasWithoutRule = 0
    package var parameters: [ParameterID] = []
    /// The ARNs of the parameters that are past their expiration, which is enforced once they are primaries.
    package var expiredParameters: [String] = []
    /// The ARNs of the replicas whose primaries no longer exist, which the promotion revives.
    package var orphans: [String] = []
    /// The lost region's rules, which this region reverses.
    package var adoptedRules: [StandbyRule] = []
    /// Whether the lost region is home to the accounts.
    package var movesHome = false
    /// Third regions that will follow this one.
    package var followingRegions: [String] = []
    /// Third regions that cannot follow, because they are not paired with this one.
    package var unpairedRegions: [String] = []
    /// Whether a switch-over from or to the lost region is unfinished.
    package var endsSwitchOver = false
    /// Whether the other region may follow this one, as after a restore to before its takeover. The promotion then
    /// overwrites it without a rejoin.
    package var mayBeFollowed = false
    /// Whether it has said so, and is the primary of nothing in this plan.
    package var isFollowed = false
    /// Whether a replica here has changes that such a follower has sent, and has since lost in a restore or a revert.
    package var holdsLostChanges = false
    /// What the other region loses as a follower; nil unless the regions were compared.
    package var differences: [Difference]?

    package var hasResources: Bool { !replicas.isEmpty || !parameters.isEmpty }

    /// A hash that identifies the plan.
    package var digest: Digest {
        var bytes: [UInt8] = []
        bytes.write(epoch)
        bytes.write(list: replicas) {
            $0.write($1.account)
            $0.write($1.secret)
        }
        bytes.write(movesHome)
        for regions in [followingRegions, unpairedRegions] { bytes.write(list: regions) { $0.write($1) } }
        if !parameters.isEmpty { bytes.write(list: parameters) { $0.write($1) } }
        if !adoptedRules.isEmpty || !orphans.isEmpty {
            bytes.write(list: adoptedRules)
            bytes.write(list: orphans) { $0.write($1) }
        }
        return (differences ?? []).digestOfLosses(extending: SHA256.hash(bytes.span.bytes))
    }

    /// Whether the other region holds a change that `localRegion` has sent, and has since lost in a restore or a revert.
    package func revertsLostChanges(of localRegion: String) -> Bool {
        (differences ?? []).contains { $0.isLoss && ($0.position != nil || $0.accountVersion?.region == localRegion) }
    }
}
