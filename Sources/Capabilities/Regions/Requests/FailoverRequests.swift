internal import AuditRecords
internal import Operator
internal import Processes
internal import Replicas
internal import Standby
internal import State

/// Takes over from a lost region. Without `acceptsLoss`, it is a dry run.
struct PromoteRegionRequest: AdminRequest {
    let region: String
    let acceptsLoss: Bool
    /// If set, the promotion runs only if the current plan still has this ID.
    let planID: String?

    enum CodingKeys: String, CodingKey {
        case region = "from"
        case acceptsLoss
        case planID = "plan"
    }

    static let path = ["region", "_0", "promote"]
    static let impact = AdminImpact.needsConsent
    var auditFields: AuditFields? {
        AuditFields(acceptsLoss ? .write : .read, ReplicasAuditAction.promoteRegion, ["from": region])
    }

    func answer(on node: NodeContext) async throws -> RegionPromotion {
        let handler = try node.regionHandler()
        let plan =
            acceptsLoss
            ? try await handler.promote(from: region, plan: planID) : try await handler.promotionPlan(from: region)
        var promotion = RegionPromotion(
            region: region, number: plan.epoch, replicas: plan.replicas.count, parameters: plan.parameters.count,
            expiredParameters: plan.expiredParameters, orphans: plan.orphans,
            adoptedRules: plan.adoptedRules.map { .init(account: $0.account?.description, prefix: $0.prefix) },
            movesHome: plan.movesHome, followers: plan.followingRegions, unpaired: plan.unpairedRegions,
            leavesRotationsDormant: plan.replicas.isEmpty || plan.replicasWithoutRule != plan.replicas.count,
            secretsWithoutRule: plan.replicasWithoutRule, isPromoted: acceptsLoss,
            plan: RegionHandler.id(ofPlan: plan.digest), endsSwitchOver: plan.endsSwitchOver)
        if try node.store.standby.isStandby(of: region) { promotion.isStandby = true }
        promotion.addComparison(of: plan, in: node.store.scope.region)
        if promotion.isEmpty {
            promotion.lastPromotion = try node.store.replicas.region(region)?.lastPromotion.map { .init($0) }
        }
        if acceptsLoss {
            await promotion.addNextSteps(on: node)
        } else {
            await promotion.addReadiness(on: node, handler: handler)
        }
        return promotion
    }
}

/// Makes this region follow the one that took over. Without `acceptsLoss`, it is a dry run.
struct RejoinRegionRequest: AdminRequest {
    let region: String
    let acceptsLoss: Bool
    let discardsHistory: Bool?
    /// If set, the rejoin runs only if the current plan still has this ID.
    let planID: String?

    enum CodingKeys: String, CodingKey {
        case region, acceptsLoss, discardsHistory
        case planID = "plan"
    }

    static let path = ["region", "_0", "rejoin"]
    static let impact = AdminImpact.needsConsent
    var auditFields: AuditFields? {
        AuditFields(
            acceptsLoss ? .write : .read, ReplicasAuditAction.rejoinRegion,
            ["region": region, "discardHistory": discardsHistory == true ? "true" : nil])
    }

    func answer(on node: NodeContext) async throws -> RegionRejoin {
        let handler = try node.regionHandler()
        let keepsHistory = discardsHistory != true
        let knowledge = try await handler.waitForAnnouncedTakeover(by: region)
        let plan =
            acceptsLoss
            ? try await handler.rejoin(region, keepingHistory: keepsHistory, plan: planID)
            : try await handler.rejoinPlan(region, keepingHistory: keepsHistory)
        var rejoin = try await runBlocking { [store = node.store] in
            try RegionRejoin(plan, region: region, isDone: acceptsLoss, in: store)
        }
        // The announcement may have arrived after the wait, and before the plan.
        if rejoin.isEmpty, knowledge == .pending { rejoin.isTakeoverPending = true }
        if rejoin.isEmpty, knowledge == .unknown { rejoin.isTakeoverUnknown = true }
        if acceptsLoss { try await handler.waitForChanges(of: region) }
        return rejoin
    }
}
