internal import LMDB
internal import ParameterStore
internal import Replicas
internal import Secrets
internal import State

/// Applies deliveries and promotions of parameters. Roles are decided as for secrets, and nothing is ever overwritten.
extension Transition {
    typealias LocalParameter = (resource: LocalResource, replication: SecretReplication)

    mutating func receive(
        _ copies: [ParameterCopy<ParameterValue>], from region: String, session: UInt64, in txn: inout WriteTransaction
    ) throws -> [DeliveryResult] {
        try requireCurrentSession(session: session, of: region, in: txn)
        return try copies.map { try receive($0, from: region, in: &txn) }
    }

    mutating func takeOver(_ ids: [ParameterID], from region: String, in txn: inout WriteTransaction) throws {
        for id in ids {
            guard let local = try replicatedParameter(id, in: txn), local.replication.isReplica(of: region) else {
                continue
            }
            try promote(local.resource, takingOver: true, in: &txn)
            auditEvent(.replicaTakenOver, on: local.resource.id, region: region, error: nil)
        }
    }

    mutating func detach(_ id: ParameterID, in txn: inout WriteTransaction) throws {
        guard let local = try replicatedParameter(id, in: txn) else { throw RegionFailure.notReplica.asFailure }
        try promote(local.resource, takingOver: false, in: &txn)
    }

    /// Returns nil if the parameter does not exist, or was never replicated.
    func replicatedParameter(_ id: ParameterID, in txn: borrowing WriteTransaction) throws -> LocalParameter? {
        guard let number = try store.parameters.number(of: id, in: txn),
            let row = try store.replicas.replicationRow(of: number, in: txn)
        else { return nil }
        return (LocalResource(number: number, id: row.resource), row.replication)
    }

    private mutating func receive(
        _ copy: ParameterCopy<ParameterValue>, from region: String, in txn: inout WriteTransaction
    ) throws -> DeliveryResult {
        let local = try replicatedParameter(copy.id, in: txn)
        // A parameter that was deleted and recreated under the same name has another suffix.
        let matchingParameter = local?.resource.id == copy.resource ? local : nil
        let source = try copySource(in: region, header: copy.header, over: matchingParameter?.replication, txn)
        switch copy.change {
        case .stored(let claim, _), .blocked(let claim, _, _):
            return try receive(copy, claim.primaryClaim(from: source), from: source, over: local, in: &txn)
        case .removed:
            guard let matchingParameter else { break }
            if matchingParameter.replication.isReplica(of: region) {
                // After a rejoin, or a restore of the primary, the replica may have versions that exist nowhere else.
                let days =
                    matchingParameter.replication.retainedUpToValueNumber == nil && !source.hasDiverged
                    ? ReplacedParameter.removedRecoveryWindowDays : ReplacedParameter.divergedRecoveryWindowDays
                try retainReplaced(
                    matchingParameter.resource, replacedBy: region, days: days, isNameReused: false, in: &txn)
            } else if matchingParameter.replication.successor?.region == region {
                try releaseTakenOver(matchingParameter.resource, in: &txn)
            } else {
                try verifyPrimary(of: matchingParameter.resource, in: &txn)
            }
        case .primaryDeleted(let claim):
            guard let resource = matchingParameter?.resource,
                try acceptDeletion(of: resource, by: claim.primaryClaim(from: source), in: &txn)
            else { break }
            let days =
                source.descends(from: matchingParameter?.replication)
                ? ReplacedParameter.removedRecoveryWindowDays : ReplacedParameter.divergedRecoveryWindowDays
            try retainReplaced(resource, replacedBy: region, days: days, isNameReused: false, in: &txn)
        case .detached(let requestIndex):
            guard let matchingParameter else { break }
            try detachReplica(of: matchingParameter.resource, at: source, requestIndex: requestIndex, in: &txn)
        case .resendRequested:
            guard let matchingParameter else { return missingReplicaResult }
            return try requeueReplica(matchingParameter.resource, matchingParameter.replication, for: source, in: &txn)
        }
        return .done
    }

    private mutating func receive(
        _ copy: ParameterCopy<ParameterValue>, _ claim: PrimaryClaim, from source: CopySource,
        over local: LocalParameter?,
        in txn: inout WriteTransaction
    ) throws -> DeliveryResult {
        let id = copy.id
        let region = claim.origin.region
        guard try store.accountRevision(of: id.account, in: txn) != nil else { return .noAccount }
        var replication = local?.replication
        let isSame = local?.resource.id == copy.resource
        if let local, isSame {
            try advancePosition(of: local.resource, &replication, to: source, in: &txn)
            if let result = try resolvePrimaryConflict(claim, local.resource, &replication, in: &txn) { return result }
        }
        let relation = relation(of: replication, to: claim, isSameResource: isSame)
        if relation == .unrelated, try store.parameters.number(of: id, in: txn) != nil { return .nameTaken }
        if !isSame, let result = try refuseIfDeleted(copy.resource, claim: claim, in: &txn) { return result }
        guard try isSame || store.standby.isAccount(id.account, sharedWith: region, in: txn) else { return .noAccount }

        func applyTagsOnly(_ result: DeliveryResult, tags: [Tag]) throws -> DeliveryResult {
            guard isSame else { return result }
            try setReplicaTags(tags, of: id, in: &txn)
            try withholdVersions(of: id, unlessUnder: copy.keys, in: &txn)
            if try hasChangedParameter(id, in: txn) {
                auditEvent(.replicationReceived, on: copy.resource, region: region, error: "\(result)")
            }
            return result
        }
        if case .blocked(_, let tags, let result) = copy.change { return try applyTagsOnly(result, tags: tags) }
        guard let content = copy.content else { return .incomplete }
        guard try hasRoom(for: content, as: id, in: txn) else {
            return try applyTagsOnly(.tierFull, tags: content.tags)
        }

        if let local {
            let hasJustRejoined = replication?.hasJustRejoined == true
            let match = isSame ? try compareHistory(of: id, to: content, in: txn) : .diverged
            // Treats an unknown history as diverged after a rejoin, a change of primary, or a restore of the primary.
            if match == .diverged
                || match == .unknown && (hasJustRejoined || relation != .replica || source.hasDiverged)
            {
                let discardsHistory = isSame && hasJustRejoined && replication?.retainedUpToValueNumber == nil
                try retainReplaced(
                    local.resource, replacedBy: region,
                    days: discardsHistory ? 0 : ReplacedParameter.divergedRecoveryWindowDays,
                    isNameReused: true, in: &txn)
            }
        }
        let number = try storeReplica(content, as: id, in: &txn)
        try withholdVersions(of: id, unlessUnder: copy.keys, in: &txn)
        let isOriginNew = number != local?.resource.number || replication != .replica(claim.origin)
        if isOriginNew {
            let resource = LocalResource(number: number, id: copy.resource)
            try follow(claim.origin, as: resource, after: isSame ? replication : nil, in: &txn)
        }
        if try isOriginNew || hasChangedParameter(id, in: txn) {
            auditEvent(.replicationReceived, on: copy.resource, region: region, error: nil)
        }
        return .done
    }
}
