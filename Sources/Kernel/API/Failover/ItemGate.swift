package import State

extension Call {
    /// Inlined, so that a read does not retain the call.
    @inlinable package var items: ItemGate { ItemGate(call: self) }
}

/// Limits the secrets and parameters that a call gets. A failover call reaches only what both regions have (regions.md
/// R32), and no call gets what a standby has taken over (R4).
///
/// The request path applies it to the call's ``Call/resource``, and the watch operation to what it reports. Lists and
/// searches take it as an argument. Authorize first, since a refusal can reveal that an item exists.
@usableFromInline package struct ItemGate: Sendable {
    /// What a list returns of each item. A region that was taken over still lists metadata.
    package enum ListContent: Sendable { case metadata, values }

    /// For the node's own work and the operator's queries. It passes every item.
    package static var unrestricted: ItemGate { ItemGate(call: nil) }

    @usableFromInline let call: Call?

    @inlinable init(call: Call?) { self.call = call }

    /// Whether lists may have to leave items out.
    package var filtersLists: Bool { call?.failover != nil }

    /// False for a local call in a cluster that serves.
    var mayRefuse: Bool { filtersLists || call?.mayBeRefusedAsOutdated == true }

    // MARK: Single items

    /// Refuses the call unless it may use all of these items.
    func require(_ items: [ItemSelector]) throws(APIError) -> Reply<Void> {
        try requireCurrent(items)
        var checks = Reply.now(())
        guard let call, filtersLists else { return checks }
        for item in items {
            checks = try checks.flatMap { _ throws(APIError) in
                try call.waitUntilVisible(item.key).map { _ throws(APIError) in try requireShared(item) }
            }
        }
        return checks
    }

    /// For a read that authorizes in its transaction. Call this before the transaction, and the result inside it,
    /// after the authorization.
    ///
    /// - Returns: A function that refuses the call unless it may use the item; nil if nothing can refuse it.
    package func prepareCheck(of item: @autoclosure () -> ItemSelector) throws(APIError)
        -> (() throws(APIError) -> Void)?
    {
        guard mayRefuse else { return nil }
        let item = item()
        let takeover = Result { () throws(APIError) in try requireCurrent([item]) }
        return { () throws(APIError) in
            try takeover.get()
            try requireShared(item)
        }
    }

    // MARK: Lists

    /// Whether a list shows this existing item.
    package func includes(_ item: @autoclosure () -> ItemSelector) throws(APIError) -> Bool {
        guard let failover = call?.failover else { return true }
        guard case .replicated = try failover.coverage(of: item()) else { return false }
        return true
    }

    /// Whether a report may name this resource. Unlike a refusal, that does not count as a refused call.
    package func includes(resource: Resource) throws(APIError) -> Bool {
        guard let call, filtersLists, case .capability(let resource) = resource else { return true }
        for item in resource.items(call) where try !includes(item) { return false }
        return true
    }

    /// Refuses an empty first page for a prefix that no rule touches, since it would say that the other region has
    /// nothing there.
    package func checkEmptyPage(of kind: ItemSelector.Kind, under prefix: String) throws(APIError) {
        guard let call, filtersLists else { return }
        try requireShared(ItemSelector(kind, ResourceKey(account: call.account, name: prefix), match: .prefix))
    }

    /// Refuses the call if a standby has taken over one of the items. Call it outside any transaction.
    package func requireCurrent(_ items: @autoclosure () -> [ItemSelector]) throws(APIError) {
        guard let call, call.mayBeRefusedAsOutdated,
            let standby = try call.store.runQuery({ try $0.standby(thatTookOver: items()) })
        else { return }
        throw .takenOver(by: standby)
    }

    // MARK: Watches

    /// Refuses a watch of anything that the call may not use.
    package func requireWatch<Resources: WatchableResources>(of resources: Resources, _ request: some WatchKind)
        throws(APIError)
    {
        let kind = Resources.Change.itemKind
        try requireCurrent(resources.filter.selectors(of: kind))
        guard let call, let failover = call.failover else { return }
        for key in try request.readableNames(for: call) { try requireShared(ItemSelector(kind, key)) }
        for prefix in request.namePrefixes {
            let folder = ItemSelector(kind, ResourceKey(account: call.account, name: prefix), match: .prefix)
            // Items that are replicated on request need no rule.
            if try failover.coverage(of: folder) == .outsideRule, try !request.hasReadableItem(under: prefix, call) {
                try requireShared(folder)
            }
        }
    }

    /// Whether a watch reports this change. Its item may have been removed since.
    package func includes<Change: WatchableChange>(change: Change) throws(APIError) -> Bool {
        guard let failover = call?.failover else { return true }
        switch try failover.coverage(of: ItemSelector(Change.itemKind, change.resource)) {
        case .replicated, .missing(isCreatable: true): return true
        case .missing(isCreatable: false), .unrelated, .outsideRule:
            guard change.primaryRegion == failover.region.name else { return false }
            return try failover.shares(change.resource.account)
        }
    }

    private func requireShared(_ item: ItemSelector) throws(APIError) {
        guard let call, let failover = call.failover else { return }
        let coverage = try failover.coverage(of: item)
        let isWrite = !call.endpoint.operation.isAuditedAsRead
        if let refusal = failover.refusal(of: item, coverage, isWrite: isWrite) {
            call.noteFailoverRefused(for: failover.region.name, item: (item, coverage))
            throw refusal
        }
        if case .replicated(let isReplica) = coverage, call.exchange?.isFromReplica != true {
            call.exchange?.isFromReplica = isReplica
        }
    }
}
