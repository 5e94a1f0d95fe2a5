package import ByteCodec
internal import LMDB
internal import State

/// One page of what a region believes to own. It lets a standby report a takeover that the region had acknowledged,
/// and has forgotten through a revert or a restore.
package struct TakeoverQuestion: Equatable, Sendable {
    struct Primary: Equatable, Sendable {
        var resource: ReplicatedResource
        var promotionEpoch: UInt32
    }

    /// Keeps a page with the longest names within a frame.
    fileprivate static let primaryCountMax = 400

    /// The epoch with which the asking region is the home of the accounts; nil if it does not ask about them.
    var homeEpoch: UInt32?
    var primaries: [Primary] = []

    /// Whether the asking region owns nothing that the other could have taken over.
    package var isEmpty: Bool { homeEpoch == nil && primaries.isEmpty }
}

extension TakeoverQuestion: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        homeEpoch = try reader.flag() ? try reader.number(UInt32.self) : nil
        primaries = try reader.list(max: Self.primaryCountMax) { reader throws(DecodingFailure) in
            Primary(resource: try reader.resource(of: try reader.enumCase()), promotionEpoch: try reader.number())
        }
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(optional: homeEpoch) { $0.write($1) }
        bytes.write(list: primaries) {
            $0.write($1.resource.kind.rawValue)
            $0.write($1.resource)
            $0.write($1.promotionEpoch)
        }
    }
}

extension StandbyQueries {
    /// - Parameter cursor: 0, or the `nextCursor` of the previous page, which is nil for the last.
    package func takeoverQuestion(for region: String, after cursor: UInt64, includingAccounts: Bool) throws
        -> (question: TakeoverQuestion, nextCursor: UInt64?)
    {
        try store.environment.read { txn in
            var question = TakeoverQuestion()
            if includingAccounts, let home = try store.sharedAccounts.home(in: txn), home.region == store.scope.region,
                home.includes(region)
            {
                question.homeEpoch = home.promotionEpoch
            }
            var nextCursor: UInt64?
            try store.replicas.scanReplication(after: cursor, in: txn) { resource, replication in
                guard replication.mayBeClaimed(by: region) else { return .continue }
                // No claim follows a final refusal, so the answer would never change.
                if case .failed(let result)? = replication.replica(in: region)?.status, !result.isRetryable {
                    return .continue
                }
                question.primaries.append(.init(resource: resource.id, promotionEpoch: replication.promotionEpoch))
                guard question.primaries.count == TakeoverQuestion.primaryCountMax else { return .continue }
                nextCursor = resource.number
                return .stop
            }
            return (question, nextCursor)
        }
    }

    /// Whether this region owns anything that `region` has listed, with a higher epoch.
    package func hasTakenOver(anyOf question: TakeoverQuestion, from region: String) throws -> Bool {
        try store.environment.read { txn in
            if let epoch = question.homeEpoch, let home = try store.sharedAccounts.home(in: txn),
                home.region == store.scope.region, home.includes(region), home.promotionEpoch > epoch
            {
                return true
            }
            for primary in question.primaries {
                guard let number = try store.recovery.lastChange(of: primary.resource, in: txn)?.number,
                    let row = try store.replicas.replicationRow(of: number, in: txn), row.resource == primary.resource
                else { continue }
                if row.replication.replica(in: region) != nil, row.replication.promotionEpoch > primary.promotionEpoch {
                    return true
                }
            }
            return false
        }
    }
}
