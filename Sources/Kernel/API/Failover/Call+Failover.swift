internal import AuditRecords
internal import Encodings
package import State

/// Starts failover calls, and limits what they reach (regions.md R31 and R32). A local call passes every check here.
extension Call {
    /// Makes this a failover call, because it is signed for `name`.
    mutating func beginFailover(signedFor name: String) throws(APIError) {
        state.audit?.add { $0.add(signedRegion: name, failoverRegion: name) }
        guard let context = try FailoverContext(region: name, account: account, isSignedForRegion: true, services)
        else {
            throw .regionNotServed(
                name, by: region, "The account \(account) is not shared with",
                advice: "Set the client's region to \(region)"
            )
        }
        guard endpoint.servesFailover else { throw context.refusal(ofRegionalAction: endpoint.action) }
        failover = context
        exchange?.failover = context
    }

    /// Returns the call as a failover call if `id` is an ARN of a failover region. Only such a call resolves that ARN.
    /// A batch asks for each item, so that its other items are judged as local ones.
    package func addressing(_ id: String) throws(APIError) -> Call {
        guard id.mayBeARN(outside: self), failover == nil, endpoint.servesFailover, let name = ARN(id)?.region,
            let context = try FailoverContext(region: name, account: account, services)
        else { return self }
        state.audit?.add { $0.add(signedRegion: region, failoverRegion: name) }
        var call = self
        call.failover = context
        exchange?.failover = context
        return call
    }

    /// Returns a local ARN as the caller knows it. Members named `ARN` need no such call.
    package func inSignedRegion(_ arn: String) -> String {
        guard let failover, failover.isSignedForRegion else { return arn }
        return ARN(arn)?.inRegion(failover.region.name) ?? arn
    }

    /// Refuses a failover call for a name that it does not reach. Authorize the call first, since the refusal can
    /// reveal that an item exists.
    package func requireReachable(_ item: @autoclosure () -> ItemSelector) throws(APIError) {
        guard let failover else { return }
        let item = item()
        let coverage = try failover.coverage(of: item)
        let isWrite = !endpoint.operation.isAuditedAsRead
        if let refusal = failover.refusal(of: item, coverage, isWrite: isWrite) { throw refusal }
        if case .replicated(let isReplica) = coverage, exchange?.isFromReplica != true {
            exchange?.isFromReplica = isReplica
        }
    }

    /// Refuses a failover call for a prefix that no rule touches, unless it has items that are replicated on request.
    ///
    /// - Parameter hasReadableItem: Counts only what the caller may read, so that the result reveals no names.
    package func requireReachable(_ prefix: ItemSelector, unless hasReadableItem: () throws(APIError) -> Bool)
        throws(APIError)
    {
        guard let failover, try failover.coverage(of: prefix) == .outsideRule, try !hasReadableItem() else { return }
        if let refusal = failover.refusal(of: prefix, .outsideRule, isWrite: false) { throw refusal }
    }

    /// Whether a list shows this existing item.
    package func reaches(_ item: @autoclosure () -> ItemSelector) throws(APIError) -> Bool {
        guard let failover else { return true }
        guard case .replicated = try failover.coverage(of: item()) else { return false }
        return true
    }

    /// Whether a watch reports a change of this item, which may have been removed since.
    ///
    /// - Parameter primaryRegion: Where the item's primary was at the time of the change.
    package func reachesChange(of item: @autoclosure () -> ItemSelector, primaryRegion: String?) throws(APIError)
        -> Bool
    {
        guard let failover else { return true }
        let item = item()
        switch try failover.coverage(of: item) {
        case .replicated, .missing(isCreatable: true): return true
        case .missing(isCreatable: false), .unrelated, .outsideRule:
            guard primaryRegion == failover.region.name else { return false }
            return try failover.shares(item.key.account)
        }
    }
}

extension String {
    /// False for a name, and for an ARN of the call's own region. It spares local reads the parsing of an ARN.
    func mayBeARN(outside call: Call) -> Bool {
        var text = self
        return text.withUTF8 { bytes in
            let colon = UInt8(ascii: ":")
            guard bytes.count > 3, bytes[3] == colon, let partitionEnd = bytes[4...].firstIndex(of: colon),
                let serviceEnd = bytes[(partitionEnd + 1)...].firstIndex(of: colon)
            else { return false }
            var region = call.region
            return region.withUTF8 { !bytes[(serviceEnd + 1)...].prefix { $0 != colon }.elementsEqual($0) }
        }
    }
}

extension AuditFields {
    mutating func add(signedRegion: String, failoverRegion: String) {
        for detail in ["signedRegion=\(signedRegion)", "failoverRegion=\(failoverRegion)"]
        where !values(.detail).contains(detail) {
            add(.detail, detail)
        }
    }
}
