package import ByteCodec
package import Crypto
internal import LMDB
internal import State

/// Why two regions are compared, which determines whose state is kept. Raw values are stored and sent.
package enum ComparisonPurpose: UInt8, CaseIterable, Sendable {
    /// This restored region is about to overwrite its replicas.
    case resume = 1
    /// This region is about to follow the region that has taken over from it.
    case rejoin = 2
    /// Checks that the other region has what this one has delivered.
    case verification = 3
    /// A verification that repairs nothing and raises no finding. The other region is asked as for ``verification``.
    case dryRun = 4
    /// The two regions follow each other, and this one is about to take over. No rejoin follows such a promotion.
    case promotion = 5

    package var isVerification: Bool { self == .verification || self == .dryRun }
}

/// The requests to compare with one region for one purpose, and the last result. They are replicated, because any node
/// may ask or report, while only the node with the delivery session can compare. Since ``FeatureLevel/v0_11``.
package struct ComparisonRecord: Equatable, Sendable {
    private static let format: UInt8 = 1

    /// The number of the last request; 0 if there was none.
    package var request: UInt64 = 0
    /// The digest of the differences that the operator has agreed to overwrite, until ``request`` is answered.
    package var acceptedPlan: Digest?
    /// The last request that was made before the stored result's comparison began. At most ``request``.
    package var answeredRequest: UInt64 = 0
    /// The pages that a long comparison has read so far, by which a waiting command tells it from a lost region.
    package var pageCount: UInt64 = 0
    /// Identifies the comparison whose pages are stored.
    var runID: UInt64 = 0
    /// Whether all pages are stored.
    var isComplete = true

    package var isOpen: Bool { answeredRequest < request }
}

extension ComparisonRecord: RegionRow {
    package static let prefix: [UInt8] = [52]

    /// Also selects the region's ``StoredComparisonPage``s and ``DeliveryCheckpoint``s, so it serves only to delete.
    static func all(of region: String) -> RowKey<Self> { makeKey { $0.write(region) } }

    static func key(of region: String, _ purpose: ComparisonPurpose) -> RowKey<Self> {
        makeKey {
            $0.write(region)
            $0.write(purpose.rawValue)
        }
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(
            request: try reader.number(), acceptedPlan: try reader.read(),
            answeredRequest: try reader.number(), pageCount: try reader.number(), runID: try reader.number(),
            isComplete: try reader.flag())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(request)
        bytes.write(acceptedPlan)
        for number in [answeredRequest, pageCount, runID] { bytes.write(number) }
        bytes.write(isComplete)
    }
}

/// The differences in one page of a comparison's result.
struct StoredComparisonPage {
    var differences: [Difference]
}

extension StoredComparisonPage: RegionRow {
    static let prefix = ComparisonRecord.prefix
    static let ownPrefixes: [[UInt8]] = []

    /// Extends the key of the ``ComparisonRecord``.
    static func key(of region: String, _ purpose: ComparisonPurpose, index: UInt32) -> RowKey<Self> {
        RowKey(stored: ComparisonRecord.key(of: region, purpose).bytes + index.encoded)
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        differences = try reader.list(max: ComparisonPage.countMax, Difference.init(reading:))
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(list: differences) { $1.write(to: &$0) }
    }
}

extension ComparisonQueries {
    package func record(of region: String, for purpose: ComparisonPurpose) throws -> ComparisonRecord {
        try store.environment.read { txn in try record(of: region, for: purpose, in: txn) }
    }

    func record(
        of region: String, for purpose: ComparisonPurpose, in txn: borrowing some Transaction & ~Copyable
    ) throws -> ComparisonRecord {
        try store.get(ComparisonRecord.key(of: region, purpose), in: txn) ?? ComparisonRecord()
    }

    /// Returns the whole result of a comparison that began after the request; nil until there is one.
    package func differences(from region: String, for purpose: ComparisonPurpose, answering request: UInt64) throws
        -> [Difference]?
    {
        try store.environment.read { txn -> [Difference]? in
            let record = try record(of: region, for: purpose, in: txn)
            guard record.isComplete, record.answeredRequest >= request else { return nil }
            var differences: [Difference] = []
            for index in UInt32.min... {
                guard let page = try page(index, of: region, for: purpose, in: txn) else { break }
                differences += page
            }
            return differences
        }
    }

    /// Returns the first page of what the last verification could not repair. Orphaned replicas come last.
    package func firstUnrepairedDifferences(from region: String) throws -> [Difference] {
        try store.environment.read { txn in try page(0, of: region, for: .verification, in: txn) ?? [] }
    }

    private func page(
        _ index: UInt32, of region: String, for purpose: ComparisonPurpose, in txn: borrowing ReadTransaction
    ) throws -> [Difference]? {
        try store.get(StoredComparisonPage.key(of: region, purpose, index: index), in: txn)?.differences
    }
}
