import ByteCodec
package import Crypto
package import Secrets
package import State

/// The priority of a region's claim to be the primary of a secret or the home of the accounts. If two regions compete,
/// all follow the higher rank.
struct PromotionRank: Comparable {
    /// The number of the promotion that gave the region its role; 0 if the role never moved.
    var promotion: UInt32
    /// Breaks the tie between two regions that were promoted independently.
    var region: String

    /// The lowest promotion number that outranks this one. Saturates, since numbers come from other clusters and must
    /// not cause an overflow trap.
    var nextPromotion: UInt32 { min(promotion, .max - 1) + 1 }

    static func < (left: PromotionRank, right: PromotionRank) -> Bool {
        (left.promotion, left.region) < (right.promotion, right.region)
    }
}

/// The stored record of this region's takeover from another region.
package struct Promotion: Equatable, Sendable {
    package var number: UInt32
    package var at: Timestamp
}

/// What this region would take over from a lost region.
package struct PromotionPlan: Sendable {
    /// Higher than every promotion number that this region knows.
    package var number: UInt32 = 1
    package var replicas: [(account: AccountID, secret: SecretReference)] = []
    /// Whether the lost region is home to the accounts.
    package var movesHome = false
    /// Third regions that will follow this one.
    package var followers: [String] = []
    /// Third regions that cannot follow, because they are not paired with this one.
    package var unpaired: [String] = []

    /// A hash that identifies the plan.
    package var digest: Digest {
        var bytes: [UInt8] = []
        bytes.write(number)
        bytes.write(list: replicas) {
            $0.write($1.account)
            $0.write($1.secret)
        }
        bytes.write(movesHome)
        for regions in [followers, unpaired] { bytes.write(list: regions) { $0.write($1) } }
        return SHA256.hash(bytes.span.bytes)
    }
}

extension ByteWriter {
    mutating func write(_ promotion: Promotion) {
        write(promotion.number)
        write(promotion.at)
    }
}

extension ByteReader {
    mutating func promotion() throws(DecodingFailure) -> Promotion {
        Promotion(number: try number(), at: try timestamp())
    }
}
