internal import ByteCodec
internal import Requests

/// Why replication with a region must restart. The description completes a sentence that starts with the region's name.
package struct RegionSessionFailure: Error, CustomStringConvertible {
    package let description: String
    /// Whether the region answers, but must be upgraded.
    package let isLevelTooLow: Bool

    package init(_ error: any Error) {
        isLevelTooLow = error as? RegionLinkFailure == .levelTooLow
        description =
            switch error {
            case let fault as RegionSessionFailure: fault.description
            case let failure as RegionLinkFailure: "\(failure)"
            case is DecodingFailure: "\(RegionLinkFailure.malformed)"
            case let refusal as RegionRefusal: "refused the request: \(refusal)"
            case let failure as ProposalFailure: "is blocked by an error in this cluster: \(failure)"
            default: "is blocked by an error on this node: \(error)"
            }
    }
}
