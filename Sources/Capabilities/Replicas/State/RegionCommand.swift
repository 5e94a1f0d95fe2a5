package import ByteCodec
package import Crypto
package import Encodings
package import Secrets
package import State

/// Commands for cross-region replication. Commands about one secret or account apply to the mutation's account; the
/// others ignore it.
package enum RegionCommand: Equatable, Sendable {
    // MARK: Regions

    /// Allows one region that proves it knows `key` to pair before `expiresAt`.
    case createToken(key: Digest, expiresAt: Timestamp)
    /// Adds a region or updates its endpoints. With a token, the other side proved that it knows the token, which is
    /// now consumed. Without one, the local operator started the pairing and gave the `configuredEndpoints`.
    case pair(Region, token: Digest?, configuredEndpoints: ConfiguredEndpoints? = nil)
    case setPaused(Bool, region: String)
    /// Stores the addresses that the region reported.
    case setEndpoints([NodeAddress], region: String)
    /// Stores the membership that the region reported, unless the stored one is newer.
    case setMembers(RegionMembership, region: String)
    /// Stores the feature level that the region reported in a greeting, as a ``RegionLevel`` row.
    case setLevel(FeatureLevel, region: String)
    /// Removes the pairing and stops replicating to the region. Local replicas of its secrets stay read-only until they
    /// are promoted.
    case removeRegion(region: String)
    /// Records the takeover from a lost region, with the promotion epoch `number`, and moves the home of the accounts
    /// here if it was there. Followed by a ``takeOver(_:)`` for each secret.
    case beginPromotion(from: String, number: UInt32)
    case accounts(AccountsCommand)

    // MARK: Secrets

    case createSecret(CreateSecret, ReplicaRequest)
    /// Adds replica regions, or retries replication to existing ones.
    case addReplicas(SecretReference, ReplicaRequest)
    /// Regions without a replica are ignored.
    case removeReplicas(SecretReference, regions: [String])
    /// Turns a replica into a standalone secret.
    case promote(SecretReference)
    /// Promotes a replica because the primary's region is lost. When that region returns, its secret becomes read-only.
    case takeOver(SecretReference)
    /// Makes the secrets and accounts that a region has taken over follow that region.
    case rejoin(region: String)
    /// Like `rejoin`, but fails with ``StoreFailure/accessChanged`` unless ``RejoinPlan/digest`` still equals `plan`.
    /// Since ``FeatureLevel/v0_10`` it rejoins one batch of resources, and `StandbyCommand.rejoin` the rest.
    case rejoinAsPlanned(region: String, plan: Digest, keepsHistory: Bool)
    /// Like `rejoinAsPlanned`, and ends this region's sign-in sessions and access requests if `region` has taken over
    /// anything. Since ``FeatureLevel/v0_13``.
    case rejoinEndingSessions(region: String, plan: Digest, keepsHistory: Bool)
    /// Restores a ``ReplacedSecret``, if its name is free.
    case restoreReplaced(SecretReference)

    // MARK: Deliveries

    /// Starts a delivery session for a region, and fences off deliveries from its earlier sessions. The answer is
    /// ``RegionAnswer/session(_:history:)``.
    case beginSession(from: String)
    /// Stores a region's history ID. If the ID changed, one of the clusters has lost state or they were just paired, so
    /// every secret with a replica there is delivered again.
    case setHistoryID(of: String, to: UInt64)
    /// Applies a batch of copies. The answer is ``RegionAnswer/deliveries(_:)``, with one result per copy.
    case deliver(from: String, session: UInt64, [SecretCopy<ReplicaValue>])
    /// Records the results of deliveries to the region.
    case settleDeliveries(region: String, [Settlement])
    /// Clears pending changes of shared accounts, because the region has confirmed them or does not replicate this
    /// region's accounts.
    case settleAccounts(region: String, [PendingAccount])
}

extension Command {
    package static func region(_ command: RegionCommand) -> Command { Command(command) }

    /// Creates a secret, together with its replicas if any are requested.
    package static func createSecret(_ secret: CreateSecret, replicas: ReplicaRequest?) -> Command {
        replicas.map { .region(.createSecret(secret, $0)) } ?? .createSecret(secret)
    }
}

/// The regions that a secret is to be replicated to.
package struct ReplicaRequest: Equatable, Sendable {
    package struct Target: Equatable, Sendable {
        package var region: String
        /// The replica's KMS key; nil for the default key.
        package var kmsKeyID: String?
        /// Whether this entry of ``SecretReplication/Origin/otherReplicas`` is a rule's replica, whose key is matched by
        /// alias. Since ``FeatureLevel/v0_10``.
        var isRuleReplica: Bool

        package init(region: String, kmsKeyID: String? = nil, isRuleReplica: Bool = false) {
            self.region = region
            self.isRuleReplica = isRuleReplica
            self.kmsKeyID = kmsKeyID
        }
    }

    package var targets: [Target]
    /// The value of `ForceOverwriteReplicaSecret`: whether a replica may overwrite an existing secret with its name.
    package var isForced: Bool
    /// The encoded caller that forces the overwrite, whose permissions the ``OverwriteAuthorizer`` evaluates. Nil below
    /// ``FeatureLevel/v0_9``.
    package var requester: [UInt8]?

    package init(_ targets: [Target], isForced: Bool = false) {
        self.targets = targets
        self.isForced = isForced
    }
}

/// Why a ``RegionCommand`` or an ``AccountReplicaCommand`` is refused.
package enum RegionFailure: Error, Hashable, Sendable {
    // MARK: Regions

    case regionNotFound(String)
    /// The name is this cluster's own region.
    case ownRegion
    /// Another cluster is already paired under that name.
    case regionTaken(String)
    case tokenUnknown
    case tokenExpired
    case tokenUsed
    /// ``StateLimits/regionTokensMax`` tokens are already stored.
    case tooManyTokens
    /// The delivery belongs to a session that has ended.
    case sessionEnded
    /// The accounts cannot be changed here, because the named region is their home.
    case homeIs(String)

    // MARK: Secrets

    /// The secret is a replica, and can be changed only in its primary's region.
    case isReplica
    /// The secret cannot be promoted, because it is not a replica.
    case notReplica
    /// The secret cannot be promoted, because it is a primary with replicas.
    case isPrimary
    /// The secret cannot be deleted while it has replicas.
    case hasReplicas(SecretARN, regions: [String])
    /// The request would exceed ``StateLimits/replicasPerSecretMax``.
    case tooManyReplicas
    /// The replica cannot become independent, because its values are withheld. Since ``FeatureLevel/v0_10``.
    case valuesWithheld

    // MARK: Replicas in other accounts

    /// The secret is a cross-account replica, so only its tags and policy can be changed.
    case isAccountReplica
    /// The secret cannot be deleted while it is associated with a replica.
    case hasAccountReplica
    /// The secret is already associated with a different replica.
    case secondAccountReplica
    /// The two secrets are not linked to each other.
    case notItsReplica
}

extension StoreFailure {
    package static func region(_ failure: RegionFailure) -> StoreFailure { .refusal(failure) }
}

extension RegionFailure: StateRefusal {
    package static let tags = [30]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.regionFailure() }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(self)
    }
}
