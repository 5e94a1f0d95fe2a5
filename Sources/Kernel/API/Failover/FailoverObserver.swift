package import Access
package import NIOCore
package import State

/// Learns who relies on failover calls, and whose calls are refused (regions.md R38). It hears only of callers whose
/// signature is valid, and never of a local call. Its methods run on event loops, and must not block.
package protocol FailoverObserver: Component {
    func noteServed(_ call: FailoverCall)

    /// - Parameter item: The name that the call does not reach; nil if its region or account is not served at all.
    func noteRefused(_ call: FailoverCall, item: ItemSelector?)

    /// Returns the regions that are or were paired with this one.
    func partnerRegions() throws -> [String]
}

/// Who has called for another region.
package struct FailoverCall: Sendable {
    package let region: String
    package let caller: Principal
    package let address: SocketAddress?

    /// - Returns: Nil for an unsigned call.
    init?(for region: String, by caller: Principal?, from address: SocketAddress?) {
        guard let caller, caller != .anonymous else { return nil }
        self.region = region
        self.caller = caller
        self.address = address
    }
}

extension Services {
    func noteServed(_ exchange: Exchange, as failover: FailoverContext) {
        guard let call = FailoverCall(for: failover.region.name, by: exchange.caller, from: exchange.remoteAddress)
        else { return }
        failoverObserver?.noteServed(call)
    }
}

extension Call {
    /// Reports that this call for `region` is refused, because its account or `item` is not served.
    func noteFailoverRefused(for region: String, item: (selector: ItemSelector, coverage: FailoverCoverage)? = nil) {
        // A standby refuses to create a name by design.
        if case .missing? = item?.coverage { return }
        guard let call = FailoverCall(for: region, by: principal, from: remoteAddress) else { return }
        services.failoverObserver?.noteRefused(call, item: item?.selector)
    }
}
