package import ByteCodec
package import Crypto
package import LMDB
internal import ParameterStore
internal import Secrets
package import State

/// Requests a comparison with a region, and stores or repairs what it has found. It ignores the mutation's account.
package enum ComparisonCommand: Equatable, Sendable {
    case request(region: String, ComparisonPurpose, acceptedPlan: Digest?)
    case setProgress(region: String, ComparisonPurpose, pageCount: UInt64)
    case storePage(region: String, ComparisonPurpose, ComparisonPage)
    /// Queues these resources for the region again, as far as this region is their primary.
    case repair(region: String, resourceNumbers: [UInt64])
    /// Makes the next delivery keep the values of these replicas recoverable, since their primary lacks them.
    case markDiverged(region: String, session: UInt64, DivergedReplicas)
    case recordSentCheckpoint(region: String, DeliveryCheckpoint)
    case recordReceivedCheckpoint(region: String, session: UInt64, DeliveryCheckpoint)
}

/// The replicas in which a verification has found values that their primary lacks.
package struct DivergedReplicas: Equatable, Sendable {
    /// Tells this request from an ``InventoryRequest``, which starts with its purpose.
    package static let marker: UInt8 = 0
    package static let countMax = 100
    /// A position from which no cluster descends.
    fileprivate static let position = TimelinePosition(timeline: TimelineID(rawValue: .max), index: .max)

    fileprivate let resources: [ReplicatedResource]

    package init(_ resources: [ReplicatedResource]) { self.resources = resources }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.marker)
        resources = try reader.list(max: Self.countMax) { reader throws(DecodingFailure) in
            try reader.resource(of: try reader.enumCase())
        }
    }

    package func encode() -> [UInt8] {
        var bytes = [Self.marker]
        bytes.write(list: resources) {
            $0.write($1.kind.rawValue)
            $0.write($1)
        }
        return bytes
    }
}

/// As much of a comparison's result as fits into a log entry. The first page replaces the previous result.
package struct ComparisonPage: Equatable, Sendable {
    static let countMax = 500
    private static let byteCountMax = 100 << 10

    var runID: UInt64
    var index: UInt32
    /// Set in the last page only.
    var answeredRequest: UInt64?
    var differences: [Difference] = []

    /// Returns at least one page.
    package static func split(_ differences: [Difference], runID: UInt64, answering request: UInt64) -> [Self] {
        var pages: [Self] = []
        var page = Self(runID: runID, index: 0)
        var bytes: [UInt8] = []
        for difference in differences {
            if page.differences.count == countMax || bytes.count > byteCountMax {
                pages.append(page)
                page = Self(runID: runID, index: page.index + 1)
                bytes = []
            }
            difference.write(to: &bytes)
            page.differences.append(difference)
        }
        page.answeredRequest = request
        return pages + [page]
    }
}

/// Encoded as `52 | kind | region | members`.
extension ComparisonCommand: StandbyStateCommand {
    /// Numbers are never reused.
    private enum Kind: UInt8 {
        case request = 1
        case setProgress = 2
        case storePage = 3
        case repair = 4
        case markDiverged = 5
        case recordSentCheckpoint = 6
        case recordReceivedCheckpoint = 7
    }

    package static let tags = [52]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        let kind: Kind = try reader.enumCase()
        let region = try reader.regionName()
        switch kind {
        case .request:
            self = .request(
                region: region, try reader.enumCase(), acceptedPlan: try reader.flag() ? try reader.digest() : nil)
        case .setProgress:
            self = .setProgress(region: region, try reader.enumCase(), pageCount: try reader.number())
        case .storePage:
            let purpose: ComparisonPurpose = try reader.enumCase()
            let page = ComparisonPage(
                runID: try reader.number(), index: try reader.number(),
                answeredRequest: try reader.flag() ? try reader.number(UInt64.self) : nil,
                differences: try StoredComparisonPage(from: &reader).differences)
            self = .storePage(region: region, purpose, page)
        case .repair:
            let numbers = try reader.list(max: StateLimits.deliveriesPerBatchMax) { reader throws(DecodingFailure) in
                try reader.number(UInt64.self)
            }
            self = .repair(region: region, resourceNumbers: numbers)
        case .markDiverged:
            self = .markDiverged(region: region, session: try reader.number(), try DivergedReplicas(from: &reader))
        case .recordSentCheckpoint: self = .recordSentCheckpoint(region: region, try DeliveryCheckpoint(from: &reader))
        case .recordReceivedCheckpoint:
            self = .recordReceivedCheckpoint(
                region: region, session: try reader.number(), try DeliveryCheckpoint(from: &reader))
        }
    }

    package func write(to bytes: inout [UInt8]) {
        func begin(_ kind: Kind, _ region: String, _ purpose: ComparisonPurpose? = nil) {
            bytes.write(UInt8(Self.tags[0]))
            bytes.write(kind.rawValue)
            bytes.write(region)
            if let purpose { bytes.write(purpose.rawValue) }
        }
        switch self {
        case .request(let region, let purpose, let acceptedPlan):
            begin(.request, region, purpose)
            bytes.write(optional: acceptedPlan) { $0.write($1) }
        case .setProgress(let region, let purpose, let pageCount):
            begin(.setProgress, region, purpose)
            bytes.write(pageCount)
        case .storePage(let region, let purpose, let page):
            begin(.storePage, region, purpose)
            bytes.write(page.runID)
            bytes.write(page.index)
            bytes.write(optional: page.answeredRequest) { $0.write($1) }
            bytes.write(StoredComparisonPage(differences: page.differences))
        case .repair(let region, let numbers):
            begin(.repair, region)
            bytes.write(list: numbers) { $0.write($1) }
        case .markDiverged(let region, let session, let replicas):
            begin(.markDiverged, region)
            bytes.write(session)
            bytes.write(raw: replicas.encode())
        case .recordSentCheckpoint(let region, let checkpoint):
            begin(.recordSentCheckpoint, region)
            bytes.write(checkpoint)
        case .recordReceivedCheckpoint(let region, let session, let checkpoint):
            begin(.recordReceivedCheckpoint, region)
            bytes.write(session)
            bytes.write(checkpoint)
        }
    }

    package var requiresConfirmedTime: Bool { false }
    /// A repair may carry a revocation, and a switch-over away from a low disk needs its comparison.
    package var lowDiskExemption: Revocation? { .pairedLink }

    package func effects(in schema: Schema) -> CommandEffects { .none }
    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
        return .done
    }
}

extension Transition {
    fileprivate mutating func execute(_ command: ComparisonCommand, in txn: inout WriteTransaction) throws {
        switch command {
        case .request(let region, let purpose, let acceptedPlan):
            var record = try comparisonRecord(of: region, for: purpose, in: txn)
            record.request += 1
            record.acceptedPlan = acceptedPlan
            try put(record, at: ComparisonRecord.key(of: region, purpose), in: &txn)
        case .setProgress(let region, let purpose, let pageCount):
            var record = try comparisonRecord(of: region, for: purpose, in: txn)
            record.pageCount = pageCount
            try put(record, at: ComparisonRecord.key(of: region, purpose), in: &txn)
        case .storePage(let region, let purpose, let page):
            var record = try comparisonRecord(of: region, for: purpose, in: txn)
            // A comparison of another session has replaced the earlier pages.
            guard page.index == 0 || page.runID == record.runID else { throw RegionFailure.sessionEnded.asFailure }
            if page.index == 0 { try deleteAll(ComparisonRecord.key(of: region, purpose), in: &txn) }
            let key = StoredComparisonPage.key(of: region, purpose, index: page.index)
            try put(StoredComparisonPage(differences: page.differences), at: key, in: &txn)
            record.runID = page.runID
            record.isComplete = page.answeredRequest != nil
            record.answeredRequest = min(page.answeredRequest ?? 0, record.request)
            record.pageCount = record.isComplete ? 0 : record.pageCount &+ 1
            if !record.isOpen { record.acceptedPlan = nil }
            try put(record, at: ComparisonRecord.key(of: region, purpose), in: &txn)
        case .repair(let region, let numbers):
            for number in numbers {
                guard let row = try replicationRow(number, in: txn) else { continue }
                try enqueueDeliveries(
                    row.replication.replicas.filter { $0.region == region }, of: row.resource, in: &txn)
            }
        case .markDiverged(let region, let session, let replicas):
            try requireCurrentSession(session: session, of: region, in: txn)
            for resource in replicas.resources {
                let number =
                    switch resource {
                    case .secret(let key, _): try store.secrets.record(key, in: txn)?.number
                    case .parameter(let id, _): try store.parameters.number(of: id, in: txn)
                    }
                guard let number, let row = try replicationRow(number, in: txn), row.resource.id == resource,
                    case .replica(var origin) = row.replication, origin.region == region
                else { continue }
                origin.position = DivergedReplicas.position
                try save(.replica(origin), of: row.resource, in: &txn)
            }
        case .recordSentCheckpoint(let region, let checkpoint): try save(checkpoint, .sent, of: region, in: &txn)
        case .recordReceivedCheckpoint(let region, let session, let checkpoint):
            try requireCurrentSession(session: session, of: region, in: txn)
            try save(checkpoint, .received, of: region, in: &txn)
        }
    }

    mutating func removeComparisons(with region: String, in txn: inout WriteTransaction) throws {
        try deleteAll(ComparisonRecord.all(of: region), in: &txn)
    }

    private func comparisonRecord(of region: String, for purpose: ComparisonPurpose, in txn: borrowing WriteTransaction)
        throws -> ComparisonRecord
    {
        _ = try requireRegion(region, in: txn)
        return try store.comparisons.record(of: region, for: purpose, in: txn)
    }
}
