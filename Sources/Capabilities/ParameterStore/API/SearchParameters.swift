internal import API
internal import Access
internal import AuditRecords
internal import JSON
internal import LMDB
internal import Policies
internal import Secrets
internal import State

extension Service {
    /// This capability's part of the service `conclave`.
    static let parameterSearch = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."), operations: [SearchParameters.self],
        writeMode: .afterBarrier,
        recordedParameters: RecordedParameters("Folders MaxResults Prefix"), secretMembers: [],
        requiredComponents: secretComponents
    ).servingFailover()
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
    static func countsAgainstRefusalAuditQuota(_ record: AuditFields) -> Bool {
        !record.values(.detail).contains { $0.hasPrefix(resultCountDetailPrefix) }
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        let scope = call.pageScope([input.prefix, input.text, String(input.groupsByFolder)])
        let tokens = call.services.pageTokens
        let cursor = try input.token.map { token throws(APIError) in
            try tokens.hiddenCursor(in: token, scope, now: call.now)
        }
        var query = NameQuery(parametersOf: call.account, prefix: input.prefix, text: input.text)
        query.folderGrouping = input.groupsByFolder ? .countedFolders : .none
        query.limit = input.limit
        let scan = NameScan(query, in: ParameterNameIndex(), from: Array((cursor ?? "").utf8), through: call.items)
        return try call.whenCurrent().flatMap { call throws(APIError) in
            try search(scan, of: "/" + input.prefix.trimmingPrefix("/"), call)
        }.map { result throws(APIError) in
            let (page, entries) = result
            let count = page.records.count + page.folders.count
            if count > 0 { call.state.audit?.add { $0.add(.detail, resultCountDetailPrefix + "\(count)") } }
            return ClosureOutput { json in
                json.array("Folders", page.folders) { json, folder in
                    json.object {
                        $0.member("Name", folder.name)
                        $0.member("ParameterCount", Int64(folder.count))
                    }
                }
                let cursor = page.nextCursor.map { String(decoding: $0, as: UTF8.self) }
                json.member("NextToken", ifPresent: cursor.map { tokens.token(hiding: $0, scope, now: call.now) })
                json.member("Parameters", objects: entries)
            }
        }
    }

    /// Completes the scan with the parameters that the caller may see, and builds their entries.
    private static func search(_ scan: NameScan<ParameterNameIndex>, of folder: String, _ call: Call) throws(APIError)
        -> Reply<(NameScan<ParameterNameIndex>, [ClosureOutput])>
    {
        try call.search(scan, of: folder) { scan, permissions throws(APIError) in
            let reader = ParameterReader(call, permissions)
            let check = try AccessCheck(call, permissions, on: .any) { _ in nil }
            // A caller that is explicitly denied listing parameters must not be able to list them this way either.
            for action in [Action("conclave:\(name)"), .describeParameters] where try check.isDenied(action) {
                try check.require(action)
            }
            let canDescribe = try check.isAllowed(.describeParameters)
            let allowedPrefixes = canDescribe ? [[]] : permissions.readableParameterPrefixes
            func isVisible(_ record: ParameterRecord, _ txn: borrowing ReadTransaction) throws -> Bool {
                try reader.canRead(record.id, reader.attributes(of: record, in: txn))
            }
            try call.store.runQuery {
                try scan.step(within: allowedPrefixes, of: $0, where: canDescribe ? nil : isVisible)
            }
            guard scan.isDone else { return nil }
            let entries = try scan.records.map { record throws(APIError) in
                try entry(of: record, reader, canDescribe: canDescribe)
            }
            return (scan, entries)
        }
    }

    /// Builds a result entry with only the members that the caller could get from another call.
    private static func entry(of record: ParameterRecord, _ reader: ParameterReader, canDescribe: Bool) throws(APIError)
        -> ClosureOutput
    {
        let attributes = try reader.query { txn in try reader.attributes(of: record, in: txn) }
        let arn = record.id.arn(in: reader.call.services.scope)
        let version = record.currentVersion
        let hasDetails = canDescribe || reader.isAllowed(.getParameterHistory, on: arn, attributes)
        let hasTags = reader.isAllowed(.listTagsForResource, on: arn, attributes)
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
