internal import API

extension Service {
    /// CloudTrail, of which only the event history is implemented.
    static let cloudTrail = Service(
        name: "cloudtrail", format: .json(targetPrefix: "com.amazonaws.cloudtrail.v20131101.CloudTrail_20131101."),
        operations: [LookupEvents.self],
        writeMode: .afterBarrier,
        recordedParameters: RecordedParameters(
            "AttributeKey AttributeValue EndTime LookupAttributes MaxResults StartTime"),
        secretMembers: [], requiredComponents: [], alternateTargetPrefix: "CloudTrail_20131101.")
}

/// Error codes specific to CloudTrail.
enum CloudTrailCode: String {
    case invalidAttributes = "InvalidLookupAttributesException"
    case invalidTimeRange = "InvalidTimeRangeException"
    case invalidMaxResults = "InvalidMaxResultsException"
    case invalidCategory = "InvalidEventCategoryException"
    case unsupported = "UnsupportedOperationException"
}

extension APIError.Code {
    static func cloudTrail(_ code: CloudTrailCode) -> Self {
        .service(ServiceErrorCode(service: "cloudtrail", name: code.rawValue, status: 400))
    }
}
