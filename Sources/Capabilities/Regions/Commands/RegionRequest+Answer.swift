internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Node
internal import Operator
internal import Processes
internal import Recovery
internal import RegionLinks
internal import Replicas
internal import State

extension RegionRequest {
    func answer(on node: NodeContext) async throws -> AdminHandler.Response {
        guard let handler = try node.capability(ReplicasCapability.self).listener.handler else {
            throw CommandFailure.notServingYet
        }
        switch self {
        case .list:
            let rows = try await handler.list().map(RegionList.Row.init)
            return AdminHandler.Response(json: RegionList(regions: rows))
        case .createToken(let seconds):
            let expiresAt = try AdminHandler.tokenExpiry(validSeconds: seconds)
            return AdminHandler.Response(
                body: SecretBytes(
                    token: try await handler.createToken(expiresAt: expiresAt).text(), expiresAt: expiresAt))
        case .add(let pairing): try await pairing.perform(by: handler)
        case .setPaused(true, let region): try await handler.pause(region: region)
        case .setPaused(false, let region):
            if let plan = try await handler.resume(region: region) { return AdminHandler.Response(json: plan) }
        case .remove(let region):
            let accounts = RegionAccounts(try await handler.accounts())
            let removal = RegionRemoval(
                droppedChanges: try await handler.remove(region).changeCount,
                wereAccountsShared: accounts.home == region || accounts.sharedWith.contains(region))
            return AdminHandler.Response(json: removal)
        case .accounts: return AdminHandler.Response(json: RegionAccounts(try await handler.accounts()))
        case .shareAccounts(let region): try await handler.shareAccounts(with: region)
        case .followAccounts(let region): try await handler.followAccounts(of: region)
        case .replaceAccount(let accountID, let keepsHomeKeys):
            try await handler.replaceAccount(accountID, keepingHomeKeys: keepsHomeKeys == true)
        case .leaveAccounts: try await handler.leaveAccounts()
        case .promote(let region, let acceptsLoss, let approvedPlanID):
            let plan =
                acceptsLoss
                ? try await handler.promote(from: region, plan: approvedPlanID)
                : try await handler.promotionPlan(from: region)
            var promotion = RegionPromotion(
                region: region, number: plan.epoch, replicas: plan.replicas.count,
                parameters: plan.parameters.count,
                expiredParameters: plan.expiredParameters, orphans: plan.orphans,
                adoptedRules: plan.adoptedRules.map { .init(account: $0.account?.description, prefix: $0.prefix) },
                movesHome: plan.movesHome,
                followers: plan.followingRegions,
                unpaired: plan.unpairedRegions, isPromoted: acceptsLoss,
                plan: RegionHandler.id(ofPlan: plan.digest),
                endsSwitchOver: plan.endsSwitchOver)
            if try node.store.standby.isStandby(of: promotion.region) { promotion.isStandby = true }
            promotion.leavesRotationsDormant = try node.store.level() >= .v0_10
            if promotion.isEmpty {
                promotion.lastPromotion = try node.store.replicas.region(region)?.lastPromotion.map { .init($0) }
            }
            if acceptsLoss {
                await promotion.addNextSteps(on: node)
            } else {
                await promotion.addReadiness(on: node, handler: handler)
            }
            return AdminHandler.Response(json: promotion)
        case .rejoin(let region, let acceptsLoss, let discardsHistory, let approvedPlanID):
            let keepsHistory = discardsHistory != true
            let plan =
                acceptsLoss
                ? try await handler.rejoin(region, keepingHistory: keepsHistory, plan: approvedPlanID)
                : try await handler.rejoinPlan(region, keepingHistory: keepsHistory)
            let answer = try await runBlocking { [store = node.store] in
                try RegionRejoin(plan, region: region, isDone: acceptsLoss, in: store)
            }
            if acceptsLoss { try await handler.waitForChanges(of: region) }
            return AdminHandler.Response(json: answer)
        case .replacedSecrets(let prefix, let arn):
            var list = try await handler.replacedSecrets(namePrefix: prefix ?? "")
            if let arn { list.restoreWarnings = try await handler.restoreWarnings(for: arn) }
            return AdminHandler.Response(json: list)
        case .restoreReplaced(let arn): try await handler.restoreReplaced(arn)
        }
        return AdminHandler.Response()
    }
}

extension RegionPairing {
    fileprivate func perform(by handler: RegionHandler) async throws {
        guard let key = Digest(hex: tokenKey.utf8.span.bytes), let authority = Digest(hex: authority.utf8.span.bytes)
        else {
            throw CommandFailure("this command and the node are from different releases; use the node's own executable")
        }
        try await handler.add(
            region, endpoints: endpoints.compactMap(NodeAddress.init),
            ownEndpoints: ownEndpoints?.compactMap(NodeAddress.init),
            token: (key, authority))
    }
}
