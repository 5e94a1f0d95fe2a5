internal import CommandLine
internal import Crypto
package import Operator
package import Replicas

/// The features that each region sets up for itself, and that therefore do not follow a promotion.
package struct RegionFeatures: Codable, Equatable, Sendable {
    package struct Receiver: Codable, Equatable, Sendable {
        var name: String
        var kind: String

        package init(name: String, kind: String) {
            self.name = name
            self.kind = kind
        }
    }

    /// Nil while sign-in is disabled.
    package var signInIssuer: String?
    /// The public URL of sign-in. Releases before 0.12.0 omit it.
    package var signInUrl: String?
    /// The identity providers whose keys the nodes may fetch.
    package var providerIssuers: [String] = []
    package var hasBackupSchedule = false
    package var forwardsAuditTrail = false
    /// Releases before 0.12.0 omit the receivers.
    package var receivers: [Receiver]?
}

/// A capability that contributes to ``RegionFeatures``.
package protocol ReadinessSource {
    func addFeatures(to features: inout RegionFeatures, on node: NodeContext) throws
}

/// What one region tells the other of a standby rule about itself. Stored and sent as JSON. Since
/// ``FeatureLevel/v0_10``.
///
/// New members must be optional, since the regions may run different releases, and stored facts outlast an upgrade.
package struct RegionFacts: Codable, Equatable, Sendable {
    /// The secrets and parameters that neither a rule nor a requested replica brings to the other region.
    package struct Uncovered: Codable, Equatable, Sendable {
        struct Group: Codable, Equatable, Sendable {
            var account: String
            /// The name up to and including its first inner slash, or the whole name.
            var prefix: String
            var count: Int
        }

        var count = 0
        /// The largest groups.
        var groups: [Group] = []
    }

    /// The facts that only a region with outgoing rules has.
    package struct Primary: Codable, Equatable, Sendable {
        /// Identifies the rules to which the other members refer.
        package var rulesDigest: String
        package var isBackfilling: Bool
        package var pendingChanges: Int
        package var lagSeconds: Int
        package var uncovered: Uncovered
        /// The accounts under a rule that have rotations.
        package var rotatingAccounts: [String]

        package init(
            rulesDigest: String, isBackfilling: Bool, pendingChanges: Int, lagSeconds: Int, uncovered: Uncovered,
            rotatingAccounts: [String]
        ) {
            self.rulesDigest = rulesDigest
            self.isBackfilling = isBackfilling
            self.pendingChanges = pendingChanges
            self.lagSeconds = lagSeconds
            self.uncovered = uncovered
            self.rotatingAccounts = rotatingAccounts
        }
    }

    /// An account whose identities in this region have parted from those in the other.
    package struct DivergedAccount: Codable, Equatable, Sendable {
        package var account: String
        /// Whether it waits for `region accounts replace`.
        package var isContested: Bool
        /// The first of the access keys that were revoked here while the account was not shared.
        package var revokedKeyIDs: [String]

        package init(account: String, isContested: Bool, revokedKeyIDs: [String]) {
            self.account = account
            self.isContested = isContested
            self.revokedKeyIDs = revokedKeyIDs
        }
    }

    static let byteCountMax = StoredFacts.byteCountMax
    package static let rotatingAccountsMax = 2_000
    package static let listedMax = 20

    package var features = RegionFeatures()
    /// Also true in a former home that has yet to rejoin, which has a finding of its own.
    package var sharesAccounts = false
    /// The home of this region's accounts, if any. Release 0.10.0 omits it.
    package var accountsHome: String?
    /// The epoch of the takeover that made it the home. Releases before 0.13.0 omit it.
    package var accountsEpoch: UInt32?
    /// The first accounts that a rule covers and that have diverged; nil if there are none, or before release 0.13.0.
    package var divergedAccounts: [DivergedAccount]?
    /// True if an account is contested, and follows a region that this one has taken over from; otherwise nil.
    package var followsFormerPrimary: Bool?
    package var primary: Primary?
    /// True, except in facts that were stored before release 0.12.0.
    package var supportsFailoverByName: Bool?
    /// Facts that were stored before release 0.12.0 lack this and ``keys``.
    package var certificate: CertificateFacts?
    package var keys: KeyFacts?
    /// The nodes that cannot report on their certificates, such as "node 2". Nil if there are none.
    package var unavailableNodes: [String]?
    /// Those of the other region's ``Primary/rotatingAccounts`` that have a runner here.
    package var accountsWithRunner: [String] = []
    /// The most severe of this region's findings that concern the other region.
    package var findings: [StandbyReport.Item] = []
    package var omittedFindingCount: UInt32 = 0

    package init(
        features: RegionFeatures = RegionFeatures(), sharesAccounts: Bool = false, primary: Primary? = nil,
        accountsWithRunner: [String] = [], findings: [StandbyReport.Item] = [], omittedFindingCount: UInt32 = 0
    ) {
        self.features = features
        self.sharesAccounts = sharesAccounts
        self.primary = primary
        self.accountsWithRunner = accountsWithRunner
        self.findings = findings
        self.omittedFindingCount = omittedFindingCount
    }

    /// Omits findings until the JSON fits into ``byteCountMax``. The other members always fit.
    package func encode() -> [UInt8] {
        var facts = self
        while true {
            let json = JSONText.bytes(facts)
            guard json.count > Self.byteCountMax, facts.findings.popLast() != nil else { return json }
            facts.omittedFindingCount += 1
        }
    }
}

extension RegionFacts {
    /// Returns nil for JSON that this release does not understand, which a report treats as missing facts.
    init?(json: [UInt8]) {
        guard let facts = try? JSONText.value(Self.self, from: json.withUnsafeBytes { SecretBytes(copying: $0) })
        else { return nil }
        self = facts
    }
}

extension StoredFacts {
    package var facts: RegionFacts? { RegionFacts(json: json) }
}
