internal import AuditRecords

extension AuditFields {
    private static let lookupPrefixes = ["Describe", "List", "Lookup", "Search", "Simulate", "Validate"]
    private static let otherLookupActions: Set = [
        "CompareSecretAccess", "ExplainAccess", "GetCallerIdentity", "GetClusterStatus", "GetKeyPolicy",
        "GetKeyRotationStatus",
        "GetResourcePolicy", "GetSecretUsage",
        "GetStatus",
    ]

    /// Whether this record is for a call that the console makes only to render a page.
    ///
    /// The API allows no cross-origin calls, so a browser with temporary credentials is the console. Any caller can
    /// claim to be a browser, though, so the rule also requires that the call succeeded, changed nothing and returned
    /// no secret value. Lambda is excluded because its lists include functions' environment variables.
    var isConsoleLookup: Bool {
        guard self[.userAgent]?.hasPrefix("Mozilla/") == true, has(.sessionStart), let service = self[.service],
            let action = self[.action],
            self[.kind] == AuditKind.read.rawValue, values(.outcome) == [AuditOutcome.ok.rawValue], !has(.versionRead),
            service != "lambda"
        else { return false }
        return Self.lookupPrefixes.contains(where: action.hasPrefix) || Self.otherLookupActions.contains(action)
            || service == "iam" && action.hasPrefix("Get")
    }
}
