internal import Access
internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Identities
internal import Node
internal import Operator
internal import State
internal import Telemetry

/// Converts the filters that the user typed into an `AuditQuery`.
extension SearchAuditRecords {
    /// - Parameter knownActions: A search for one of these operations opens only the files that contain it.
    /// - Parameter sessionKeys: What ``KeySessions`` has found for ``searchedKeys``.
    func makeQuery(knownActions: [String], sessionKeys: [String] = [], for viewer: Viewer = .operator) throws
        -> AuditQuery
    {
        var resources = try Self.values(secret, secrets)
        // A failover call knows its items by the other region's ARNs, but the records have this region's.
        if let (answering, other) = viewer.failoverRegions {
            for service in ["secretsmanager", "ssm"] {
                resources = resources.map { $0.replacing(":\(service):\(other):", with: ":\(service):\(answering):") }
            }
        }
        return try makeQuery(resources: resources, knownActions: knownActions, sessionKeys: sessionKeys)
    }

    var searchedKeys: [String] { KeySessions.keys(among: (try? Self.values(principal, principals)) ?? []) }

    /// - Parameter period: The query whose times are resolved already.
    func regionGapQuery(during period: AuditQuery, knownActions: [String], _ viewer: Viewer) throws -> RegionGapQuery {
        let resources = try Self.values(secret, secrets)
        // An ARN that is too long for a pattern only leaves the filter wider.
        var query =
            try (try? makeQuery(resources: resources.map(RegionGapQuery.inAnyRegion), knownActions: knownActions))
            ?? makeQuery(resources: [], knownActions: knownActions)
        if let subject {
            // A region that has served the subject is a gap in its report, whichever records this search is for.
            let searched = query
            query = AuditQuery()
            try query.require(anyOf: [nil] + subject.names.map(Optional.some)) { alternative, name in
                guard let name else { return alternative = searched }
                try alternative.require(secret: RegionGapQuery.inAnyRegion(name))
            }
        }
        if let account = viewer.onlyAccount { query.require(account.description, in: .account) }
        (query.since, query.until) = (period.since, period.until)
        let accountIDs = try Self.values(account, accounts)
        return RegionGapQuery(
            query: query, names: subject?.names ?? (resources.isEmpty ? nil : resources),
            accounts: subject?.accounts ?? (accountIDs.isEmpty ? nil : Set(accountIDs)),
            includesAccountCalls: resources.isEmpty || resources.contains { $0.contains(":iam:") },
            keys: searchedKeys.isEmpty ? nil : searchedKeys)
    }

    private func makeQuery(resources: [String], knownActions: [String], sessionKeys: [String] = []) throws -> AuditQuery
    {
        var query = AuditQuery()
        try query.require(callers: Self.values(principal, principals), sessionKeys: sessionKeys)
        try query.require(anyOf: resources) { try $0.require(secret: $1) }
        try query.require(anyOf: Self.values(account, accounts)) { $0.require($1, in: .account) }
        try query.require(anyOf: Self.values(accessRequest, accessRequests)) {
            $0.require(ApprovedAccess.auditDetail($1), in: .detail)
        }
        try query.require(anyOf: Self.values(action, actions)) {
            try $0.require(ActionName($1), knownActions: knownActions)
        }
        try query.require(anyOf: Self.values(outcome, outcomes)) { query, outcome in
            guard AuditOutcome(rawValue: outcome) != nil else {
                throw CommandFailure("'\(outcome)' is not an outcome; give ok, denied, failed or unknown")
            }
            query.require(outcome, in: .outcome)
        }
        let requests = try Self.values(requestId, requestIds).map { text in
            guard let id = AuditID(text) else {
                throw CommandFailure("'\(text)' is not the id of a request, which looks like a UUID")
            }
            return id
        }
        if requests.count > 1 { query.requests = requests } else { query.request = requests.first }
        let now = WallClock.now.millisecondsSince1970
        if let since { query.since = try Self.parseTime(since, now: now) }
        if let until { query.until = try Self.parseTime(until, now: now) - 1 }
        guard query.since <= query.until else {
            throw CommandFailure("--since must be earlier than --until")
        }
        return query
    }

    static func parseTime(_ text: String, now: Int64) throws(CommandFailure) -> Int64 {
        do { return try Moment(text).millisecondsSince1970(now: now) } catch {
            throw CommandFailure("'\(text)' \(error.reason)")
        }
    }

    /// Joins a filter's single member and its list.
    static func values(_ first: String?, _ others: [String]?) throws(CommandFailure) -> [String] {
        let values = (first.map { [$0] } ?? []) + (others ?? [])
        guard others == nil || (1...filterValuesMax).contains(values.count) else {
            throw CommandFailure("a filter takes 1 to \(filterValuesMax) values; for more, use a pattern")
        }
        return values
    }
}

extension AuditQuery {
    /// Limits the length of a pattern, because it is matched against every record.
    static let patternByteCountMax = 256
    private static let secretRead = "GetSecretValue"
    private static let parameterRead = "GetParameter"

    /// Requires an operation by its exact name. A read stands for every call that is authorized as that read, since
    /// clients choose among them by themselves.
    mutating func require(operation name: String) {
        switch name {
        case Self.secretRead:
            require(anyOf: [false, true]) { query, isThroughParameterStore in
                guard isThroughParameterStore else {
                    return query.require(name, "BatchGetSecretValue", "PlanRotation", in: .action)
                }
                query.require(operation: Self.parameterRead)
                query.require(anyOf: [(.secret, TextPattern("*"))])
            }
        case Self.parameterRead: require(name, "GetParameters", in: .action)
        default: require(name, in: .action)
        }
    }

    /// - Parameter text: A secret's name, `ssm:` and a parameter's name, an ARN, or a pattern of one of these.
    mutating func require(secret text: String) throws(CommandFailure) {
        if case let selection = NameSelection(text), selection.isForParameters {
            if selection.name.hasPrefix("arn:") { return try require(secret: selection.name) }
            return try require([(.resource, "arn:*:ssm:*:parameter\(selection.parameterPath)")], ignoringCase: false)
        }
        guard TextPattern.hasWildcard(text) else { return require(resource: text) }
        try require(
            text.contains(":") ? [(.resource, text), (.resource, text + "-??????")] : [(.secret, text)],
            ignoringCase: false)
    }

    mutating func require(caller: PrincipalName) throws(CommandFailure) {
        switch caller {
        case .arn(let arn):
            // A session's records name its role without the path.
            let parts = arn.split(separator: "/")
            let text = parts.count > 2 && parts[0].hasSuffix(":role") ? "\(parts[0])/\(parts[parts.count - 1])" : arn
            guard TextPattern.hasWildcard(text) else {
                return require(text, in: .caller, .role, .callerName, .accessKey)
            }
            try require([(.caller, text), (.role, text)])
        case .root: try require([(.caller, "*:root"), (.callerName, "root")])
        case .user(let name): try require([(.caller, "*:user/\(name)"), (.caller, "*:user/*/\(name)")])
        case .role(let name): try require([(.role, "*:role/\(name)")])
        case .session(let role, let name):
            try require([(.caller, "*:assumed-role/\(role)/\(name)"), (.callerName, "\(role)/\(name)")])
        case .any(let name):
            let isKey = name.hasPrefix("AKIA") || name.hasPrefix("ASIA")
            guard TextPattern.hasWildcard(name) || !isKey || name.count != 20 else {
                return require(name, in: .accessKey, .callerName)
            }
            // Match a wildcard against access keys only if it starts like one; otherwise "a*" would match every key.
            let keys = isKey || !TextPattern.hasWildcard(name) ? [(AuditField.accessKey, name)] : []
            try require([(.callerName, name), (.role, "*:role/\(name)")] + keys + Self.sessionNames(of: name))
        }
    }

    /// Records from release 0.9.0 identify a person only by session name, in which the characters that AWS forbids are
    /// replaced.
    private static func sessionNames(of name: String) -> [(field: AuditField, pattern: String)] {
        guard !TextPattern.hasWildcard(name), let prefix = Session.SignIn.sessionNamePrefix(forInvalidName: name) else {
            return []
        }
        return [(.callerName, prefix + String(repeating: "?", count: 12))]
    }

    fileprivate mutating func require(_ action: ActionName, knownActions actions: [String]) throws(CommandFailure) {
        let names = actions + [Self.secretRead, Self.parameterRead]
        let knownAction = names.first { $0.lowercased() == action.name.lowercased() }
        // Calls of other services read secrets too.
        if let service = action.service, service != "secretsmanager" || knownAction != Self.secretRead {
            if TextPattern.hasWildcard(service) {
                try require([(.service, service)])
            } else {
                require(service, in: .service)
            }
        }
        guard let knownAction else { return try require([(.action, action.name)]) }
        require(operation: knownAction)
    }

    mutating func require(_ alternatives: [(field: AuditField, pattern: String)], ignoringCase: Bool = true)
        throws(CommandFailure)
    {
        guard alternatives.allSatisfy({ $0.pattern.utf8.count <= Self.patternByteCountMax }) else {
            throw CommandFailure("a name or a pattern is too long for a search; give an ARN, or shorten it with *")
        }
        require(anyOf: alternatives.map { ($0.field, TextPattern($0.pattern, ignoresCase: ignoringCase)) })
    }
}
