internal import Operator
internal import State

/// This capability's limits, for docs/reference/limits.md.
enum AccessRequestsLimits {
    static let sections = [
        LimitSection(
            "Access on request",
            [
                .seconds(AccessRequestRecord.pendingMilliseconds / 1_000, "Time until an unanswered request lapses"),
                .seconds(GrantShapes.approvalSecondsMax, "Duration of an approved access"),
                .count(GrantShapes.approverCountMax, "Teams and people who approve for a grant"),
                .count(Transition.openRequestsPerPersonMax, "Open requests of a person"),
                .count(Transition.openRequestsPerAccountMax, "Open requests of an account"),
                .count(CreateAccessRequest.requestsPerHourMax, "Requests of a person in an hour"),
                .count(
                    Transition.endedRequestsPerPersonMax,
                    "Ended requests kept for a person; approved ones count separately"),
                .seconds(AccessRequestRecord.retentionMilliseconds / 1_000, "Time that an ended request is kept"),
            ])
    ]
}
