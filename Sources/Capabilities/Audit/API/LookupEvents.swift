internal import API
internal import AuditRecords
internal import AuditTrail
internal import ByteCodec
internal import Encodings
internal import JSON
internal import NIOCore
internal import State

/// Returns the audit records of the caller's account from all nodes, newest first (audit.md section 3;
/// lambda-cloudtrail-ssm-api.md section 6).
enum LookupEvents: Operation {
    static let name = "LookupEvents"
    static let worksOnOutdatedData = true
    static let cost = CostClass.scan

    static let eventsMax = 50
    /// After this time, a page is returned with the events found so far.
    private static let pageTimeout = Duration.seconds(5)

    struct Attribute: InputStructure {
        let key: String
        let value: String

        init(reading members: inout Members) {
            key = members.required("AttributeKey", StringShape(0...64))
            value = members.required("AttributeValue", StringShape(1...2_000))
        }
    }

    struct Input: InputStructure {
        /// Like AWS, uses only the first lookup attribute.
        let attribute: Attribute?
        let startTime: Int64?
        let endTime: Int64?
        let category: String?
        let maxResults: Int64?
        let nextToken: String?
        /// A Conclave extension, for the console: asks for ``Output/regionGaps``.
        let includesRegionGaps: Bool

        init(reading members: inout Members) {
            attribute = members.optional("LookupAttributes", StructureListShape(Attribute.self))?.first
            startTime = members.optional("StartTime", EpochSecondsShape())
            endTime = members.optional("EndTime", EpochSecondsShape())
            category = members.optional("EventCategory", StringShape())
            maxResults = members.optional("MaxResults", IntegerShape(range: Int64(Int32.min)...Int64(Int32.max)))
            nextToken = members.optional("NextToken", Shapes.nextToken)
            includesRegionGaps = members.optional("IncludeRegionGaps", BooleanShape()) ?? false
        }
    }

    struct Output: OutputStructure {
        var events: [CloudTrailEvent] = []
        var nextToken: String?
        var missingNodes: [UInt64] = []
        /// How far a search without a start has looked, in milliseconds since 1970; nil if no gap limits it.
        var trailStart: Int64?
        /// Only on the first page.
        var regionGaps: [RegionGap] = []

        func write(to json: inout JSONWriter) {
            json.array("Events", events) { json, event in json.object { event.writeLookupResult(to: &$0) } }
            json.member("NextToken", ifPresent: nextToken)
            if !missingNodes.isEmpty { json.array("MissingNodes", missingNodes) { $0.integer(Int64($1)) } }
            if let trailStart { json.member("TrailStart", trailStart / 1_000) }
            if !regionGaps.isEmpty { json.array("RegionGaps", regionGaps) { $0.string($1.sentence) } }
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        guard let recorder = call.services.recorder, !recorder.trail.isUnused else {
            throw APIError(.cloudTrail(.unsupported), "This node keeps no audit trail.")
        }
        guard input.maxResults ?? 1 > 0 else {
            throw APIError(.cloudTrail(.invalidMaxResults), "MaxResults must be at least 1.")
        }
        guard input.category ?? "insight" == "insight" else {
            throw APIError(.cloudTrail(.invalidCategory), "Invalid event category specified.")
        }
        let query = try makeQuery(input, call)
        guard input.category == nil else { return .now(Output()) }
        let scope = call.pageScope([
            input.attribute?.key ?? "", input.attribute?.value ?? "", "\(query.since)", "\(query.until)",
        ])
        let positions = try decodePositions(in: input.nextToken, scope, call)
        let limit = min(input.maxResults.map { Int($0) } ?? eventsMax, eventsMax)
        let regionQuestion =
            input.includesRegionGaps && input.nextToken == nil ? regionGapQuery(input, query, call) : nil
        let output = call.eventLoop.makeFutureWithTask {
            var search = try ClusterSearch(query, in: recorder.clusterTrails, from: positions, pageSize: eventsMax + 1)
            var output = Output()
            let deadline = ContinuousClock.now + pageTimeout
            while output.events.count < limit, let entry = await search.next(before: deadline) {
                var event = CloudTrailEvent(entry, region: call.services.scope.region)
                event.viewerAccount = call.account.description
                if input.attribute.map(event.matches) ?? true { output.events.append(event) }
            }
            var missingNodes = search.damagedNodes.union(search.failures.keys)
            if search.isAtEnd {
                let trails = recorder.clusterTrails
                let reach = await TrailReach(
                    of: try AuditOverview.Member.all(in: call.services.state.store), keys: try trails.chainKeys(),
                    in: trails)
                missingNodes.formUnion(reach.gaps(in: query).map(\.node))
                output.trailStart = reach.limit(of: query)
            } else {
                output.nextToken = encodePageToken(for: search.positions, scope, call)
            }
            output.missingNodes = missingNodes.sorted()
            if let regionQuestion {
                output.regionGaps = try await call.services.state.component(RegionTrails.self).gaps(for: regionQuestion)
            }
            return output
        }
        return .later(output)
    }

    private static func makeQuery(_ input: Input, _ call: Call) throws(APIError) -> AuditQuery {
        var query = AuditQuery()
        query.isNewestFirst = true
        query.require(call.account.description, in: .account)
        if let start = input.startTime { query.since = start * 1_000 }
        if let end = input.endTime { query.until = end * 1_000 + 999 }
        // The message is AWS's, although it reads the wrong way round.
        guard query.since <= query.until else {
            throw APIError(.cloudTrail(.invalidTimeRange), "The start time precedes the end time.")
        }
        guard let key = input.attribute?.key, let value = input.attribute?.value else { return query }
        switch key {
        case "EventId": query.link = AuditID(value) ?? ChainHead.empty.link
        case "EventName": query.require(operation: value)
        case "EventSource": query.require(String(value.prefix { $0 != "." }), in: .service)
        case "Username": query.require(value, in: .callerName)
        case "AccessKeyId": query.require(value, in: .accessKey)
        // A name of this form can belong to either a secret or a parameter.
        case "ResourceName" where !value.contains(":") && (value.hasPrefix("/") || !value.contains("/")):
            let scope = call.services.scope
            let name = value.trimmingPrefix("/")
            query.require(
                value, "arn:\(scope.partition):ssm:\(scope.region):\(call.account.description):parameter/\(name)",
                in: .secret, .resource)
        case "ResourceName": query.require(resource: value)
        // A Conclave extension: finds the calls that wrote a given version of a secret.
        case "VersionId": query.require(value, in: .versionWritten)
        case "ResourceType": query.field = .resource
        case "ReadOnly" where value == "true": query.require(AuditKind.read.rawValue, in: .kind)
        case "ReadOnly" where value == "false":
            query.require(AuditKind.write.rawValue, AuditKind.act.rawValue, in: .kind)
        case "ReadOnly": throw APIError(.cloudTrail(.invalidAttributes), "Lookup attribute key is invalid.")
        default: throw APIError(.cloudTrail(.invalidAttributes), "Lookup attribute key cannot be null or empty.")
        }
        return query
    }

    private static func regionGapQuery(_ input: Input, _ query: AuditQuery, _ call: Call) -> RegionGapQuery {
        let account = call.account.description
        guard let attribute = input.attribute, attribute.key == "ResourceName" else {
            return RegionGapQuery(query: query, viewerAccount: account, includesAccountCalls: true)
        }
        let names = attribute.value.contains(":") ? [attribute.value] : [attribute.value, "ssm:" + attribute.value]
        var question = RegionGapQuery(query: AuditQuery(), names: names, viewerAccount: account)
        (question.query.since, question.query.until) = (query.since, query.until)
        question.query.require(account, in: .account)
        // A name that is too long for a pattern only leaves the filter wider.
        try? question.query.require(anyOf: names) { try $0.require(secret: RegionGapQuery.inAnyRegion($1)) }
        return question
    }

    private static func encodePageToken(for positions: [UInt64: UInt64], _ scope: PageTokens.Scope, _ call: Call)
        -> String
    {
        var cursor: [UInt8] = []
        for (node, position) in positions {
            cursor.write(node)
            cursor.write(position)
        }
        return call.services.pageTokens.token(cursor: cursor, scope, now: call.now)
    }

    private static func decodePositions(in token: String?, _ scope: PageTokens.Scope, _ call: Call) throws(APIError)
        -> [UInt64: UInt64]
    {
        guard let token else { return [:] }
        do {
            let cursor = try call.services.pageTokens.cursor(in: token, scope, now: call.now)
            return try ByteReader.decode(cursor.span.bytes) { reader throws(DecodingFailure) in
                var positions: [UInt64: UInt64] = [:]
                while !reader.isAtEnd, case let node = try reader.number(UInt64.self) {
                    positions[node] = try reader.number(UInt64.self)
                }
                return positions
            }
        } catch {
            throw APIError(.invalidNextToken, "Can't decrypt marker")
        }
    }
}

extension AuditQuery {
    /// - Parameter text: A secret's name, or any ARN. A secret's ARN, with or without its random suffix, matches by
    ///   name and account.
    package mutating func require(resource text: String) {
        guard let arn = ARN(text), let name = arn.resource(after: "secret:"), !name.contains(":") else {
            return require(text, in: text.contains(":") ? .resource : .secret)
        }
        require(name, name.dropLast(6).hasSuffix("-") ? String(name.dropLast(7)) : name, in: .secret)
        require(arn.account, in: .account)
    }
}

extension CloudTrailEvent {
    /// Applies the filters that an `AuditQuery` cannot express. An event never matches on a field that is hidden from
    /// the viewer.
    fileprivate func matches(_ attribute: LookupEvents.Attribute) -> Bool {
        switch attribute.key {
        // A batch that names no resource stands for no single read.
        case "EventName": name == attribute.value || !resources.isEmpty
        case "EventSource": source == attribute.value
        case "Username": !isCrossAccount
        // As in AWS, a key does not select the calls of its sessions.
        case "AccessKeyId": !isCrossAccount && fields[.accessKey] == attribute.value
        case "ResourceType": resources.contains { $0.type == attribute.value }
        case "ResourceName":
            !isCrossAccount
                || resources.contains { $0.arn.contains(attribute.value) || attribute.value.hasPrefix($0.arn) }
        default: true
        }
    }

    fileprivate func writeLookupResult(to json: inout JSONWriter) {
        json.member("EventId", entry.head.link.description)
        json.member("EventName", name)
        json.member("ReadOnly", "\(kind == .read)")
        json.member("AccessKeyId", ifPresent: isCrossAccount ? nil : fields[.accessKey])
        json.member("EventTime", entry.record.time / 1_000)
        json.member("EventSource", source)
        json.member("Username", ifPresent: isCrossAccount ? nil : fields[.callerName])
        json.array("Resources", resources) { json, resource in
            json.object {
                $0.member("ResourceType", resource.type)
                $0.member("ResourceName", resource.arn)
            }
        }
        json.member("CloudTrailEvent", self.json)
        // A Conclave extension.
        if visibleFields.isConsoleLookup { json.member("ConsoleLookup", true) }
    }
}

/// A timestamp, in whole seconds since 1970.
private struct EpochSecondsShape: Shape {
    var placeholder: Int64 { 0 }

    func read(_ value: JSONValue, at path: MemberPath, _ problems: inout Problems) -> Int64? {
        if case .number(let number) = value, let seconds = Double(number.text) {
            return Int64(min(max(seconds, 0), 1e12))
        }
        problems.wrongType(TypeMismatch.scalar(value, as: "a Timestamp"))
        return nil
    }
}
