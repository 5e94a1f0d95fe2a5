/// Identifies a proposal, so that it is executed once however often it is proposed.
package struct ProposalID: Hashable, Sendable {
    package let high: UInt64
    package let low: UInt64

    package init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }
}
