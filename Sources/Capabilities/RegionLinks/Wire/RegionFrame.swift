package import ClusterIdentity

/// A request or response on a connection between regions. Its body may contain secret values.
package typealias RegionFrame = WipedFrame<RegionFrameKind>
typealias RegionFrameAssembler = WipedFrameAssembler<RegionFrameKind>

/// Numbers are never reused.
package enum RegionFrameKind: UInt8, Sendable {
    /// A response that refuses the request. The body is a ``RegionRefusal``.
    case refusal = 0
    case pair = 1
    case paired = 2
    // Request and response pairs between paired clusters: `RegionDialer` opens the link, and `InboundRegionConnection`
    // responds.
    case greet = 3
    case greeted = 4
    case beginSession = 5
    case sessionBegun = 6
    case deliver = 7
    case delivered = 8
    // Used by a region that cannot be dialled and therefore fetches its changes.
    case openSession = 9
    case sessionOpened = 10
    case fetch = 11
    case fetched = 12
}
