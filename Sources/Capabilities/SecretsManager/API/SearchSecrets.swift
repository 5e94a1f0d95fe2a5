package import API
package import AuditRecords
internal import Identities
internal import JSON
internal import LMDB
package import NIOCore
internal import Policies
internal import Rotation
internal import Secrets
internal import State

extension Service {
    /// This capability's part of the `conclave` service. `Text` is never audited, because people search for leaked
    /// values.
    static let conclaveSearch = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."), operations: [SearchSecrets.self],
        writeMode: .afterBarrier,
        recordedParameters: RecordedParameters("Counts Folders IncludePlannedDeletion MaxResults Names Prefix"),
        secretMembers: Shapes.secretMembers,
        requiredComponents: secretComponents
    ).servingFailover()
}

/// Finds secrets by any part of their names. It needs no permission of its own, and returns only the secrets that the
/// caller may describe. `IncludeReadable` adds the names of those that the caller may only read.
package enum SearchSecrets: Operation {
    package static let name = "SearchSecrets"
    package static let cost = CostClass.query
    package static let isReadOnly = true
    package static let isAuditedAsRead = true
    package static let isSelfAuthorizing = true

    /// The prefix of the audit detail that a search writes if it has results.
    private static let foundDetailPrefix = "found="

    package struct Input: InputStructure {
        let text: String
        let prefix: String
        let names: [String]?
        let includesPlannedDeletion: Bool
        let includesFolders: Bool
        let includesCounts: Bool
        let checksBatch: Bool
        let includesValueDates: Bool
        let includesReadable: Bool
        let maxResults: Int64
        let nextToken: String?

        package init(reading members: inout Members) {
            text = members.optional("Text", StringShape(0...StateLimits.nameBytesMax)) ?? ""
            prefix = members.optional("Prefix", StringShape(0...StateLimits.nameBytesMax)) ?? ""
            names = members.optional(
                "Names",
                StringListShape(
                    count: 1...StateLimits.secretsPerPageMax, element: StringShape(1...StateLimits.nameBytesMax)))
            includesPlannedDeletion = members.flag("IncludePlannedDeletion")
            includesFolders = members.flag("Folders")
            includesCounts = members.flag("Counts")
            checksBatch = members.flag("CheckBatch")
            includesValueDates = members.flag("ValueDates")
            includesReadable = members.flag("IncludeReadable")
            maxResults = members.optional("MaxResults", Shapes.maxResults) ?? ListSecrets.pageDefault
            nextToken = members.optional("NextToken", Shapes.nextToken)
        }
    }

    package static func resource(of input: Input, _ call: Call) -> Resource { .any }

    package static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        guard input.includesFolders || !input.includesCounts else {
            throw APIError(.invalidParameter, "Counts applies to folders, so set Folders too.")
        }
        var query = NameQuery(account: call.account, prefix: input.prefix, text: input.text, names: input.names)
        query.folderGrouping = input.includesCounts ? .countedFolders : input.includesFolders ? .folders : .none
        query.limit = Int(input.maxResults)
        // Counting is limited because it decrypts each record.
        query.folderCountLimits = (first: 1_000, laterFrom: 5_000, later: 100)
        let parameters = [
            input.prefix, input.text, input.includesFolders ? "folders" : "flat",
            input.includesPlannedDeletion ? "planned" : "live",
        ]
        let scope = call.pageScope(parameters + (input.names ?? []))
        let tokens = call.services.pageTokens
        let cursor = try input.nextToken.map { token throws(APIError) in
            try tokens.cursor(in: token, scope, now: call.now)
        }
        let index = SecretNameIndex(includesScheduled: input.includesPlannedDeletion)
        let scan = NameScan(query, in: index, from: cursor ?? [], through: call.items)
        let folder = input.prefix.isEmpty && input.text.hasSuffix("/") ? input.text : input.prefix
        return try call.whenCurrent().flatMap { call throws(APIError) in
            try requireNoDeny(call)
            return call.withAccessDates()
        }.flatMap { call throws(APIError) in
            // Clients also send a prefix of parameters here, which no secret can have.
            try call.searchSecrets(scan, of: SecretName(folder)?.rawValue, orRead: input.includesReadable)
        }.flatMap { page throws(APIError) in
            let count = page.records.count + page.folders.count
            if count > 0 { call.state.audit?.add { $0.add(.detail, foundDetailPrefix + "\(count)") } }
            let nextToken = page.nextCursor.map { tokens.token(cursor: $0, scope, now: call.now) }
            return try call.offload(extraByteCount: page.byteCount) {
                try encodePage(page, nextToken: nextToken, input, call)
            }
        }
    }

    package static func countsAgainstRefusalAuditQuota(_ record: AuditFields) -> Bool {
        !record.values(.detail).contains { $0.hasPrefix(foundDetailPrefix) }
    }

    package static func encode(_ output: ByteBuffer, _ call: Call) -> ByteBuffer { output }

    /// A caller who is explicitly denied listing secrets must not list them by searching either.
    private static func requireNoDeny(_ call: Call) throws(APIError) {
        let check = try call.services.authorizer.check(.any, call)
        for action in [Action("conclave:\(name)"), Action("secretsmanager:\(ListSecrets.name)")]
        where try check.isDenied(action) {
            try check.require(action)
        }
    }

    private static func encodePage(_ page: NameScan<SecretNameIndex>, nextToken: String?, _ input: Input, _ call: Call)
        throws(APIError)
        -> ByteBuffer
    {
        let permissions = try call.services.authorizer.permissions(of: call)
        let secrets = try page.records.map { record throws(APIError) in
            let isDescribable = try call.store.runQuery { store in
                try !input.includesReadable
                    || store.environment.read { try call.allows(.describeSecret, on: record, permissions, $0) }
            }
            guard isDescribable else { return ClosureOutput { $0.member("Name", record.name.rawValue) } }
            var description = SecretDescription(record, call, versionsMember: "SecretVersionsToStages")
            description.expiry = record.expiry
            let report = try call.store.runQuery {
                record.rotation?.settings == nil ? nil : try $0.rotations.report(of: record)
            }
            let login = try call.store.runQuery { store in
                try report.map { try LoginReport(of: $0, at: call.now, in: store) }
            }
            return ClosureOutput { [description] json in
                description.write(to: &json)
                if input.includesValueDates, let current = record.version(labelled: .current) {
                    json.member("ValueCreatedDate", current.createdAt)
                }
                json.member("RotationState", ifPresent: report?.state.rawValue)
                if report?.isClusterPaused == true { json.member("ClusterPaused", true) }
                if let since = report?.rotation.failingSince { json.member("RotationFailingSince", since) }
                login?.write(to: &json, prefix: "Rotation")
            }
        }
        let folders = page.folders.map { folder in
            ClosureOutput { json in
                json.member("Name", folder.name)
                if input.includesCounts { json.member("SecretCount", Int64(folder.count)) }
                if folder.hasMore { json.member("HasMoreSecrets", true) }
            }
        }
        let canRequestAccess = permissions.grants?.requestable.isEmpty == false
        let canBatch = input.checksBatch && call.canBatchSecrets(permissions)
        return ClosureOutput { json in
            json.member("SecretList", objects: secrets)
            if input.includesFolders { json.member("Folders", objects: folders) }
            if canRequestAccess { json.member("CanRequestAccess", true) }
            if canBatch { json.member("CanBatch", true) }
            json.member("NextToken", ifPresent: nextToken)
        }.encoded
    }
}
