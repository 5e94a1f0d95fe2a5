package import API
package import AuditRecords
internal import JSON
package import NIOCore
internal import Policies
internal import Rotation
internal import Secrets
internal import State

extension Service {
    /// This capability's part of the service `conclave`. `Text` is never recorded: people search for values that have leaked.
    static let conclaveSearch = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."), operations: [SearchSecrets.self], writes: .behindBarrier,
        recorded: RecordedParameters("Counts Folders IncludePlannedDeletion MaxResults Names Prefix"), secretMembers: Shapes.secretMembers,
        components: secretComponents)
}

/// Finds secrets by any part of their names. It needs no right of its own, and shows only the secrets that the caller may describe.
package enum SearchSecrets: Operation {
    package static let name = "SearchSecrets"
    package static let cost = CostClass.query
    package static let isReadOnly = true
    package static let isRecordedAsRead = true
    package static let decidesItself = true

    /// Begins the detail in the record of a search that has found something.
    private static let foundDetail = "found="

    package struct Input: InputStructure {
        let text: String
        let prefix: String
        let names: [String]?
        let includesPlannedDeletion: Bool
        let hasFolders: Bool
        let hasCounts: Bool
        let maxResults: Int64
        let nextToken: String?

        package init(reading members: inout Members) {
            text = members.optional("Text", StringShape(0...Limits.nameBytesMax)) ?? ""
            prefix = members.optional("Prefix", StringShape(0...Limits.nameBytesMax)) ?? ""
            names = members.optional("Names", StringListShape(count: 1...Limits.secretsPerPageMax, element: StringShape(1...Limits.nameBytesMax)))
            includesPlannedDeletion = members.flag("IncludePlannedDeletion")
            hasFolders = members.flag("Folders")
            hasCounts = members.flag("Counts")
            maxResults = members.optional("MaxResults", Shapes.maxResults) ?? ListSecrets.pageDefault
            nextToken = members.optional("NextToken", Shapes.nextToken)
        }
    }

    package static func resource(of input: Input, _ call: Call) -> Resource { .any }

    package static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        guard input.hasFolders || !input.hasCounts else { throw APIError(.invalidParameter, "Counts applies to folders, so set Folders too.") }
        var query = NameQuery(account: call.account, prefix: input.prefix, text: input.text, names: input.names)
        query.includesScheduled = input.includesPlannedDeletion
        query.folding = input.hasCounts ? .countedFolders : input.hasFolders ? .folders : .none
        query.limit = Int(input.maxResults)
        let parameters = [input.prefix, input.text, input.hasFolders ? "folders" : "flat", input.includesPlannedDeletion ? "planned" : "live"]
        let scope = call.pageScope(parameters + (input.names ?? []))
        let tokens = call.services.pageTokens
        let cursor = try input.nextToken.map { token throws(APIError) in try tokens.cursor(in: token, scope, now: call.now) }
        return try call.current().flatMap { call throws(APIError) in
            try requireNoDeny(call)
            return call.withAccessDates()
        }.flatMap { [query] call throws(APIError) in
            try call.search(query, from: cursor ?? [])
        }.flatMap { page throws(APIError) in
            let count = page.records.count + page.folders.count
            if count > 0 { call.state.audit?.add { $0.add(.detail, foundDetail + "\(count)") } }
            let nextToken = page.next.map { tokens.token(cursor: $0, scope, now: call.now) }
            return try call.offload(holding: page.byteCount) { try answer(page, nextToken: nextToken, input, call) }
        }
    }

    package static func needsNoRight(_ record: AuditFields) -> Bool { !record.all(.detail).contains { $0.hasPrefix(foundDetail) } }

    package static func encode(_ output: ByteBuffer, _ call: Call) -> ByteBuffer { output }

    /// Who was forbidden to list secrets must not list them in this way either.
    private static func requireNoDeny(_ call: Call) throws(APIError) {
        let check = try call.services.authorizer.check(.any, call)
        for action in [Action("conclave:\(name)"), Action("secretsmanager:\(ListSecrets.name)")] where try check.isDenied(action) {
            try check.require(action)
        }
    }

    private static func answer(_ page: NameWalk, nextToken: String?, _ input: Input, _ call: Call) throws(APIError) -> ByteBuffer {
        let secrets = try page.records.map { record throws(APIError) in
            var description = SecretDescription(record, call, versionsMember: "SecretVersionsToStages")
            description.expiry = record.expiry
            let report = try call.store.ask { record.rotation?.settings == nil ? nil : try $0.rotationReport(of: record) }
            return PlainOutput { [description] json in
                description.write(to: &json)
                json.member("RotationState", ifAny: report?.state)
                if report?.isClusterPaused == true { json.member("ClusterPaused", true) }
                if let since = report?.rotation.failingSince { json.member("RotationFailingSince", since) }
            }
        }
        let folders = page.folders.map { folder in
            PlainOutput { json in
                json.member("Name", folder.name)
                if input.hasCounts { json.member("SecretCount", Int64(folder.secretCount)) }
                if folder.hasMore { json.member("HasMoreSecrets", true) }
            }
        }
        return PlainOutput { json in
            json.member("SecretList", objects: secrets)
            if input.hasFolders { json.member("Folders", objects: folders) }
            json.member("NextToken", ifAny: nextToken)
        }.encoded
    }
}
