package import ByteCodec
package import Encodings
package import LMDB
package import State

/// Changes a paired region's ``RegionSuccession``. The mutation's account is ignored.
package enum SuccessionCommand: Equatable, Sendable {
    /// Stores the first timeline that the region's cluster reports.
    case recordTimeline(region: String, ClusterTimeline)
    /// Accepts another cluster as the region, and ends its predecessor's session. Fails with ``StoreFailure/expired``
    /// unless the accepted timeline is still `replacing`.
    case acceptSuccessor(
        region: String, ClusterTimeline?, replacing: TimelineID?, members: RegionMembership, endpoints: [NodeAddress])
    /// Sets ``RegionSuccession/approval``.
    case approve(region: String, TimelineID)
    case setChallenged(region: String, Bool)
    case setSteppedDown(region: String, Bool)
    /// Applies the region's verdict on this cluster, if that still has the given timeline.
    case recordVerdict(region: String, SuccessionVerdict, on: TimelineID)
}

extension SuccessionCommand: StandbyStateCommand {
    package static let tags = [51]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        let region = try reader.regionName()
        switch try reader.number(UInt8.self) {
        case 1: self = .recordTimeline(region: region, try reader.clusterTimeline())
        case 2:
            self = .acceptSuccessor(
                region: region, try reader.flag() ? try reader.clusterTimeline() : nil,
                replacing: try reader.flag() ? try reader.timelineID() : nil, members: try reader.read(),
                endpoints: try reader.storedEndpoints())
        case 3: self = .approve(region: region, try reader.timelineID())
        case 4: self = .setChallenged(region: region, try reader.flag())
        case 5: self = .recordVerdict(region: region, try SuccessionVerdict(from: &reader), on: try reader.timelineID())
        case 6: self = .setSteppedDown(region: region, try reader.flag())
        default: throw .unknownValue
        }
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(region)
        switch self {
        case .recordTimeline(_, let timeline):
            bytes.write(UInt8(1))
            bytes.write(timeline)
        case .acceptSuccessor(_, let timeline, let replacedID, let members, let endpoints):
            bytes.write(UInt8(2))
            bytes.write(optional: timeline) { $0.write($1) }
            bytes.write(optional: replacedID) { $0.write($1) }
            bytes.write(members)
            bytes.write(list: endpoints) { $0.write($1) }
        case .approve(_, let id):
            bytes.write(UInt8(3))
            bytes.write(id)
        case .setChallenged(_, let isChallenged):
            bytes.write(UInt8(4))
            bytes.write(isChallenged)
        case .recordVerdict(_, let verdict, let id):
            bytes.write(UInt8(5))
            bytes.write(verdict.rawValue)
            bytes.write(id)
        case .setSteppedDown(_, let hasSteppedDown):
            bytes.write(UInt8(6))
            bytes.write(hasSteppedDown)
        }
    }

    var region: String {
        switch self {
        case .recordTimeline(let region, _), .acceptSuccessor(let region, _, _, _, _), .approve(let region, _),
            .setChallenged(let region, _), .setSteppedDown(let region, _), .recordVerdict(let region, _, _):
            region
        }
    }

    /// Commits at once, since links read the row without waiting for a commit.
    package func effects(in schema: Schema) -> CommandEffects {
        CommandEffects(resource: nil, otherResources: [], permissions: .unchanged, commit: .beforeResponse)
    }

    package var lowDiskExemption: Revocation? {
        switch self {
        case .recordTimeline, .setChallenged, .setSteppedDown: .pairedLink
        case .acceptSuccessor, .recordVerdict: .fromPairedCluster
        case .approve: nil
        }
    }

    package var requiresConfirmedTime: Bool { true }
    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
        return .done
    }
}
