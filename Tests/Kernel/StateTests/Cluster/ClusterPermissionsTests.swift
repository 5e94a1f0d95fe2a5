import Testing

@testable import State

/// Checks regions.md section 8 for every combination of facts.
@Suite struct ClusterPermissionsTests {
    private static let allFacts = [ClusterTimeline.Role.original, .copy, .successor, .superseded].flatMap { role in
        (0..<16).map { (bits: Int) -> ClusterPermissions.Facts in
            var facts = ClusterPermissions.Facts()
            facts.role = role
            facts.hasRestorePause = bits & 1 != 0
            facts.isReverted = bits & 2 != 0
            facts.hasClockJumped = bits & 4 != 0
            facts.takenOverBy = bits & 8 != 0 ? ["eu-west-1"] : []
            return facts
        }
    }

    /// States the rules by activity, where the product states them by hold.
    private func isAllowed(_ activity: ClusterPermissions.Activity, _ facts: ClusterPermissions.Facts) -> Bool {
        let isSuperseded = facts.role == .superseded
        let isRestoredCopy = facts.role == .copy && !facts.isReverted
        let isSoleCluster = !isSuperseded && facts.role != .copy && !facts.isReverted
        switch activity {
        case .serve: return !isSuperseded && (isRestoredCopy || facts.takenOverBy.isEmpty)
        case .write: return !isSuperseded
        case .deliver: return isSoleCluster
        case .rotate: return isSoleCluster && !facts.hasRestorePause
        case .ship: return !isSuperseded && !isRestoredCopy
        case .delete: return isSoleCluster && !facts.hasRestorePause && !facts.hasClockJumped
        case .pruneBackups: return !facts.isReverted && !facts.hasClockJumped
        case .pruneByAge: return !facts.hasClockJumped
        case .notify: return isSuperseded || facts.isReverted || !isRestoredCopy && !facts.hasRestorePause
        }
    }

    @Test func `each activity follows the specification`() {
        for facts in Self.allFacts {
            for activity in ClusterPermissions.Activity.allCases {
                #expect(
                    ClusterPermissions(facts)[activity].isAllowed == isAllowed(activity, facts), "\(activity) \(facts)")
            }
        }
    }

    @Test func `the gravest reason is reported`() {
        for facts in Self.allFacts {
            let permissions = ClusterPermissions(facts)
            #expect(permissions.holds == ClusterPermissions.Hold.allCases.filter { permissions.holds.contains($0) })
            #expect((permissions.serve.hold == .superseded) == (facts.role == .superseded))
            #expect(permissions.holds.contains(.reverted) == facts.isReverted)
        }
    }

    @Test func `only an active region that is not ahead gets deliveries`() {
        for facts in Self.allFacts {
            for region in ClusterPermissions.RegionState.allCases {
                for isAhead in [false, true] {
                    let expected = facts.role != .superseded && region == .active && !isAhead
                    #expect(ClusterPermissions(facts).deliver(to: region, isAhead: isAhead).isAllowed == expected)
                }
            }
        }
    }

    @Test func `a secret rotates only if neither it nor the cluster is held`() {
        for facts in Self.allFacts {
            for isDormant in [false, true] {
                for awaitsStandby in [false, true] {
                    let permission = ClusterPermissions(facts).rotateSecret(
                        isDormant: isDormant, awaitsStandby: awaitsStandby)
                    let expected = isAllowed(.rotate, facts) && !isDormant && !awaitsStandby
                    #expect(permission.isAllowed == expected)
                }
            }
        }
    }

    @Test func `a check from before a change does not count as serving`() {
        let cache = ServingCache()
        #expect(!cache.isKnownToServe)
        cache.recordServing(at: 0)
        #expect(cache.isKnownToServe)
        cache.invalidate(at: 7)
        cache.recordServing(at: 6)
        #expect(!cache.isKnownToServe)
        cache.recordServing(at: 7)
        #expect(cache.isKnownToServe)
    }
}
