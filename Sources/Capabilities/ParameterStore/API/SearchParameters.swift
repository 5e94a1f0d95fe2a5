internal import API
internal import Access
internal import AuditRecords
internal import JSON
internal import Policies
internal import Secrets
internal import State

extension Service {
    /// This capability's part of the service `conclave`.
    static let parameterSearch = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."), operations: [SearchParameters.self],
        writeMode: .afterBarrier,
        recordedParameters: RecordedParameters("Folders MaxResults Prefix"), secretMembers: [],
        requiredComponents: secretComponents)
}

/// Finds parameters and their folders by any part of their names. It needs no permission of its own, and returns only
/// what other calls would.
enum SearchParameters: Operation {
    static let name = "SearchParameters"
    static let cost = CostClass.query
    static let isReadOnly = true
    static let isAuditedAsRead = true
    static let isSelfAuthorizing = true

    /// The prefix of the audit detail for a search that returned results.
    private static let resultCountDetailPrefix = "found="

    struct Input: InputStructure {
        let text: String
        let prefix: String
        let groupsByFolder: Bool
        let limit: Int
        let token: String?

        init(reading members: inout Members) {
            text = members.optional("Text", StringShape(0...1_024)) ?? ""
            prefix = members.optional("Prefix", StringShape(0...1_024)) ?? ""
            groupsByFolder = members.flag("Folders")
            limit = Int(members.optional("MaxResults", IntegerShape(range: 1...50)) ?? 50)
            token = members.optional("NextToken", ParameterShapes.token)
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }
    static func isUnprivileged(_ record: AuditFields) -> Bool {
        !record.values(.detail).contains { $0.hasPrefix(resultCountDetailPrefix) }
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        let scope = call.pageScope([input.prefix, input.text, String(input.groupsByFolder)])
        let tokens = call.services.pageTokens
        let cursor = try input.token.map { token throws(APIError) in
            try tokens.hiddenCursor(in: token, scope, now: call.now)
        }
        let search = ParameterSearch(
            in: call.account, prefix: input.prefix, text: input.text, groupsByFolder: input.groupsByFolder,
            limit: input.limit, from: cursor)
        return try call.whenCurrent().flatMap { call throws(APIError) in
            try call.waitUntilVisible().flatMap { _ throws(APIError) in try runToCompletion(search, call) }
        }.map { page, entries in
            let count = page.records.count + page.folders.count
            if count > 0 { call.state.audit?.add { $0.add(.detail, resultCountDetailPrefix + "\(count)") } }
            return ClosureOutput { json in
                json.array("Folders", page.folders) { json, folder in
                    json.object {
                        $0.member("Name", folder.name)
                        $0.member("ParameterCount", folder.count)
                    }
                }
                json.member("NextToken", ifPresent: page.cursor.map { tokens.token(hiding: $0, scope, now: call.now) })
                json.member("Parameters", objects: entries)
            }
        }
    }

    /// Runs the search to completion off the event loop, in steps so that other calls can run in between.
    private static func runToCompletion(_ search: ParameterSearch, _ call: Call) throws(APIError) -> Reply<
        (ParameterSearch, [ClosureOutput])
    > {
        try call.offload(extraByteCount: search.byteCount) { try runStep(search, call) }.flatMap {
            search, entries throws(APIError) in
            search.isDone ? .now((search, entries)) : try runToCompletion(search, call)
        }
    }

    /// Runs one step. The step is discarded if the caller's permissions change meanwhile, since its results may be
    /// newer than the permissions that were checked.
    private static func runStep(_ previousSearch: ParameterSearch, _ call: Call) throws(APIError) -> (
        ParameterSearch, [ClosureOutput]
    ) {
        try call.services.authorizer.withStablePermissions(of: call) { permissions throws(APIError) in
            let reader = ParameterReader(call, permissions)
            let check = try AccessCheck(call, permissions, on: .any) { _ in nil }
            // A caller that is explicitly denied listing parameters must not be able to list them this way either.
            for action in [Action("conclave:\(name)"), .describeParameters] where try check.isDenied(action) {
                try check.require(action)
            }
            let canDescribe = try check.isAllowed(.describeParameters)
            let allowedPrefixes = canDescribe ? [[]] : permissions.readableParameterPrefixes
            var search = previousSearch
            try call.store.runQuery {
                try search.step(
                    within: allowedPrefixes, of: $0,
                    where: canDescribe ? nil : { try reader.canRead($0.id, tags: $0.tags) })
            }
            return (search, search.isDone ? search.records.map { entry(of: $0, reader, canDescribe: canDescribe) } : [])
        }
    }

    /// Builds a result entry with only the members that the caller could get from another call.
    private static func entry(of record: ParameterRecord, _ reader: ParameterReader, canDescribe: Bool) -> ClosureOutput
    {
        let arn = record.id.arn(in: reader.call.services.scope)
        let version = record.currentVersion
        let hasDetails = canDescribe || reader.isAllowed(.getParameterHistory, on: arn, tags: record.tags)
        let hasTags = reader.isAllowed(.listTagsForResource, on: arn, tags: record.tags)
        return ClosureOutput { json in
            json.member("ARN", arn)
            if hasDetails {
                json.metadataMembers(describing: version, of: record.id.name)
            } else {
                json.member("DataType", version.settings.dataType.name)
                json.member("LastModifiedDate", version.createdAt)
                json.member("Name", record.id.name.displayName)
                json.member("Type", version.settings.type.name)
                json.member("Version", version.number)
            }
            guard hasTags else { return }
            json.array("Tags", record.tags) { json, tag in
                json.object {
                    $0.member("Key", tag.key.rawValue)
                    $0.member("Value", tag.value)
                }
            }
        }
    }
}

extension ParameterSearch {
    /// The approximate memory held by the records found so far, including their values.
    fileprivate var byteCount: Int {
        records.reduce(0) { $0 + 4_096 + $1.currentVersion.settings.tier.charactersMax + 512 * $1.tags.count }
    }
}
