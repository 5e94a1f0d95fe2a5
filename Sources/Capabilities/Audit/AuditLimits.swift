internal import Operator

/// This capability's limits, for docs/reference/limits.md.
enum AuditLimits {
    static let sections = [
        LimitSection(
            "The audit trail",
            [
                .count(SearchAuditRecords.filterValuesMax, "Values of one filter in an audit search"),
                .count(SearchAuditRecords.limitMax, "Records in a page of SearchAuditRecords"),
                .count(
                    SearchAuditRecords.pageRecordCountMax, "Records that one SearchAuditRecords page counts or hides"),
                .count(LookupEvents.eventsMax, "Events in a page of LookupEvents"),
            ])
    ]
}
