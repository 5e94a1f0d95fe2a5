import ByteCodec
package import Crypto
import LMDB
package import ParameterStore
package import Secrets
package import State

/// Describes what happens to this region's secrets and accounts when they start to follow the region that took them
/// over.
package struct RejoinPlan: Sendable {
    package struct Secret: Sendable {
        package var account: AccountID
        package var secret: SecretReference
        /// Versions written after the last delivery, which the new primary never received.
        package var undeliveredVersions: [VersionID]
        /// Versions that are removed, or may be evicted to make room, unless the new primary has a label on them.
        package var removedVersions: [VersionID]
        /// The number of other versions, which are kept.
        package var keptVersionCount: Int
    }

    package struct Parameter: Sendable {
        package var id: ParameterID
        /// Versions written after the last delivery, which the new primary never received.
        package var undeliveredVersions: [Int64]
    }

    package var secrets: [Secret]
    package var parameters: [Parameter]
    /// The accounts whose users, roles and policies are replaced.
    package var accounts: [AccountID]
    package var keepsHistory: Bool
    /// Whether this region's sign-in sessions and access requests end. False if nothing was taken over.
    package var endsSessions: Bool
    /// A hash of what rejoins, which `apply` checks. The secrets are read-only, so hashing their names also covers
    /// their versions.
    package var stateDigest: Digest
    /// The numbers of the secrets and parameters, ascending.
    package var resourceNumbers: [UInt64]
    /// What this region has, or has deleted, and the new primary does not.
    package var differences: [Difference]
    /// If false, ``differences`` has only what this region knows by itself.
    package var isCompared = false

    /// A hash that identifies the plan.
    package var digest: Digest { differences.digestOfLosses(extending: stateDigest) }

    /// Adds the result of a comparison with the new primary.
    package mutating func addComparison(_ compared: [Difference]) {
        let listed = compared.filter { !$0.effects.isEmpty }
        let names = Set(listed.map(\.name))
        differences = listed + differences.filter { !names.contains($0.name) }
        isCompared = true
    }
}

extension ReplicaQueries {
    package func rejoinPlan(_ region: String, keepingHistory keepsHistory: Bool) throws -> RejoinPlan {
        try store.environment.read { txn in
            // Reserve space for the labelled versions that the new primary may send.
            let keptVersionsMax =
                keepsHistory ? StateLimits.versionsPerSecretMax - StateLimits.totalLabelsPerSecretMax : 0
            var secrets: [RejoinPlan.Secret] = []
            var parameters: [RejoinPlan.Parameter] = []
            var numbers: [UInt64] = []
            try scanReplication(after: 0, in: txn) { resource, replication in
                guard let successor = replication.successor, successor.region == region else { return .continue }
                numbers.append(resource.number)
                if case .parameter(let id, _) = resource.id {
                    let undelivered = try store.parameters.retainedVersions(of: id, in: txn).filter {
                        $0 > successor.deliveredUpToValueNumber ?? 0
                    }
                    parameters.append(RejoinPlan.Parameter(id: id, undeliveredVersions: undelivered))
                }
                guard let key = resource.id.secret?.key, var record = try store.secrets.record(key, in: txn) else {
                    return .continue
                }
                try store.secrets.loadVersions(into: &record, in: txn)
                let undelivered = record.versions.filter { $0.valueNumber > successor.deliveredUpToValueNumber ?? 0 }
                    .map(\.id)
                secrets.append(
                    RejoinPlan.Secret(
                        account: record.account, secret: record.reference, undeliveredVersions: undelivered,
                        removedVersions: record.versions.dropLast(keptVersionsMax).map(\.id),
                        keptVersionCount: min(keptVersionsMax, record.versions.count)))
                return .continue
            }
            let deletions = try store.rows(HeldResource.all(of: region), in: txn).map(\.resource).map { resource in
                var difference = Difference(
                    type: "\(resource.kind)", name: resource.arn(in: store.scope), change: .deleted,
                    effects: [.deletionReverted])
                difference.resource = resource
                return difference
            }
            let home = try store.sharedAccounts.home(in: txn)
            let wasTakenOver =
                !numbers.isEmpty || !deletions.isEmpty || home?.region == region && home?.isTakenOver == true
            return RejoinPlan(
                secrets: secrets, parameters: parameters, accounts: try rejoiningAccounts(region, in: txn),
                keepsHistory: keepsHistory, endsSessions: wasTakenOver,
                stateDigest: try rejoinDigest(region, keepsHistory: keepsHistory, in: txn), resourceNumbers: numbers,
                differences: deletions)
        }
    }

    /// `apply` compares this digest, so its computation must never change. It reads every replication row, which
    /// takes about 0.4 s per 100,000.
    func rejoinDigest(_ region: String, keepsHistory: Bool, in txn: borrowing some Transaction & ~Copyable) throws
        -> Digest
    {
        var bytes: [UInt8] = []
        bytes.write(keepsHistory)
        bytes.write(list: try rejoiningAccounts(region, in: txn)) { $0.write($1) }
        try forEachReplication(in: txn) { row in
            guard row.replication.successor?.region == region else { return }
            bytes.write(row.resource)
        }
        for held in try store.rows(HeldResource.all(of: region), in: txn) { bytes.write(held.resource) }
        return SHA256.hash(bytes.span.bytes)
    }

    private func rejoiningAccounts(_ region: String, in txn: borrowing some Transaction & ~Copyable) throws
        -> [AccountID]
    {
        guard let home = try store.sharedAccounts.home(in: txn), home.region == region, home.isTakenOver else {
            return []
        }
        return try store.sharedAccounts.syncStates(in: txn).filter { $0.syncState == .contested }.map(\.account)
    }
}
