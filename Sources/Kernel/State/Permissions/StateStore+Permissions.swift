package import LMDB
internal import Telemetry

/// Reads the facts of ``ClusterPermissions`` from the stored states.
extension StateStore {
    /// Returns the permissions as of the last commit. It may lock a ``TableIndex``, so code inside a transaction
    /// calls ``workPermissions(in:)`` instead.
    ///
    /// - Parameter now: Whoever deletes by age passes the time that it acts on, since the clock may jump at any moment.
    package func permissions(at now: Timestamp = Timestamp(millisecondsSince1970: WallClock.milliseconds)) throws
        -> ClusterPermissions
    {
        let (isKnownToServe, isFenced) = (servingCache.isKnownToServe, servingCache.isFenced)
        var (facts, index) = try environment.read { txn in
            (try permissionFacts(in: txn), try position(in: txn).appliedIndex)
        }
        if isFenced { facts.role = .superseded }
        facts.hasClockJumped = steadyClock.holdsDeletions(at: now)
        guard !isKnownToServe else { return ClusterPermissions(facts) }
        facts.takenOverBy = try schema.pairedClusters?.standbysThatTookOver(in: self) ?? []
        if facts.role != .superseded, facts.takenOverBy.isEmpty { servingCache.recordServing(at: index) }
        return ClusterPermissions(facts)
    }

    /// Returns the permissions that one transaction can decide.
    package func workPermissions(in txn: borrowing some Transaction & ~Copyable) throws -> WorkPermissions {
        WorkPermissions(all: ClusterPermissions(try permissionFacts(in: txn)))
    }

    /// Leaves out ``ClusterPermissions/Facts/takenOverBy`` and ``ClusterPermissions/Facts/hasClockJumped``.
    private func permissionFacts(in txn: borrowing some Transaction & ~Copyable) throws -> ClusterPermissions.Facts {
        var facts = ClusterPermissions.Facts()
        facts.role = try timeline(in: txn).role
        facts.hasRestorePause = try hasRestorePause(in: txn)
        facts.isReverted = try facts.hasRestorePause && revert(in: txn) != nil
        return facts
    }
}

/// The part of ``ClusterPermissions`` that depends neither on the clock nor on a takeover, which only an index can find.
package struct WorkPermissions: Sendable {
    fileprivate let all: ClusterPermissions

    package var write: ClusterPermissions.Permission { all.write }
    package var rotate: ClusterPermissions.Permission { all.rotate }

    package func rotateSecret(isDormant: Bool, awaitsStandby: Bool) -> ClusterPermissions.Permission {
        all.rotateSecret(isDormant: isDormant, awaitsStandby: awaitsStandby)
    }

    package func deliver(to region: ClusterPermissions.RegionState, isAhead: Bool) -> ClusterPermissions.Permission {
        all.deliver(to: region, isAhead: isAhead)
    }
}
