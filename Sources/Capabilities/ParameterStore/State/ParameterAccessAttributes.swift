internal import LMDB
internal import State

/// The attributes of a parameter that, together with the caller's policies, determine who may read it.
struct ParameterAccessAttributes: Equatable, Sendable {
    var tags: [Tag] = []
    /// For a replica, the region of its primary, for which policies must also allow the read.
    var primaryRegion: String?
}

extension ParameterQueries {
    func accessAttributes(of record: ParameterRecord, in txn: borrowing some Transaction & ~Copyable) throws
        -> ParameterAccessAttributes
    {
        ParameterAccessAttributes(tags: record.tags, primaryRegion: try primaryRegion(of: record, in: txn))
    }
}
