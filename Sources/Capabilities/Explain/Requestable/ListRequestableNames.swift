internal import API
internal import AccessRequests
internal import AuditRecords
internal import Identities
internal import JSON
internal import ParameterStore
internal import Secrets
internal import State

extension Service {
    /// `Text` is never audited, because people search for leaked values.
    static let requestableNames = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."), operations: [ListRequestableNames.self],
        writeMode: .afterBarrier, recordedParameters: RecordedParameters("MaxResults Prefix RequestId"),
        secretMembers: [],
        requiredComponents: []
    ).servingFailover()
}

/// Lists what a person can request under a prefix, or the names that a request matches. It returns nothing about a
/// secret or parameter but its name, and that only as ``NameVisibility`` allows.
enum ListRequestableNames: RequestOperation {
    static let name = "ListRequestableNames"
    static let cost = CostClass.query
    private static let pageSizeMax: Int64 = 100
    private static let patternsMax = 200
    /// The prefix of the audit detail of a call that returns names.
    private static let foundDetailPrefix = "found="

    struct Input: InputStructure {
        let prefix: String?
        let requestID: String?
        let text: String
        let limit: Int
        let token: String?

        init(reading members: inout Members) {
            prefix = members.optional("Prefix", StringShape(0...1_024))
            requestID = members.optional("RequestId", GrantShapes.requestID)
            text = members.optional("Text", StringShape(0...1_024)) ?? ""
            limit = Int(members.optional("MaxResults", IntegerShape(range: 1...pageSizeMax)) ?? pageSizeMax)
            token = members.optional("NextToken", StringShape(1...4_096))
        }
    }

    static func countsAgainstRefusalAuditQuota(_ record: AuditFields) -> Bool {
        !record.values(.detail).contains { $0.hasPrefix(foundDetailPrefix) }
    }

    static func run(_ input: Input, as caller: RequestCaller) throws(APIError) -> Reply<ClosureOutput> {
        guard input.prefix == nil || input.requestID == nil else {
            throw APIError(.validation, "Give either a Prefix or a RequestId.")
        }
        let request = try input.requestID.map { id throws(APIError) in
            try RequestedNames(caller.visibleRequest(id), caller)
        }
        let start = input.prefix ?? ""
        guard request?.pattern.isForParameters ?? start.hasPrefix(ParameterNameIndex.scheme) else {
            let index = SecretNameIndex(includesScheduled: false)
            return try list(index, under: request?.pattern.prefix ?? start, request, input, caller)
        }
        let path = request?.pattern.prefix ?? "/" + start.trimmingPrefix(ParameterNameIndex.scheme).trimmingPrefix("/")
        return try list(ParameterNameIndex(), under: path, request, input, caller)
    }

    private static func list<Index: RequestableIndex>(
        _ index: Index, under prefix: String, _ request: RequestedNames?, _ input: Input, _ caller: RequestCaller
    ) throws(APIError) -> Reply<ClosureOutput> {
        let call = caller.call
        let tokens = call.services.pageTokens
        let scope = call.pageScope([Index.scheme, prefix, input.text, input.requestID ?? ""])
        let cursor = try input.token.map { token throws(APIError) in try tokens.cursor(in: token, scope, now: call.now)
        }
        var query = NameQuery(account: call.account, prefix: prefix, text: input.text)
        query.limit = input.limit
        return try call.search(NameScan(query, in: index, from: cursor ?? [], through: call.items), of: nil) {
            scan, permissions throws(APIError) -> (count: Int, output: ClosureOutput)? in
            let visibility = try NameVisibility<Index>(call, permissions, request: request)
            if let visibility {
                try call.store.runQuery {
                    try scan.step(within: visibility.allowedPrefixes, of: $0, where: visibility.isVisible)
                }
                guard scan.isDone else { return nil }
            }
            let names = scan.records.map { Index.scheme + Index.name(of: $0) }
            let token = scan.nextCursor.map { tokens.token(cursor: $0, scope, now: call.now) }
            let access = try OwnAccess(caller, permissions)
            let patterns = request == nil ? access.requestablePatterns(under: Index.scheme + prefix) : nil
            let canSeeNames = try request.map { request throws(APIError) in
                guard let visibility else { return false }
                return try request.isShownToApprover(call) || visibility.canListAll
                    || access.showsNames(of: request.pattern)
            }
            let output = ClosureOutput { json in
                json.array("Names", names) { $0.string($1) }
                if let patterns { json.array("Patterns", Array(patterns.prefix(patternsMax))) { $0.string($1) } }
                if let canSeeNames { json.member("CanSeeNames", canSeeNames) }
                json.member("NextToken", ifPresent: token)
            }
            return (names.count, output)
        }.map { count, output in
            if count > 0 { call.state.audit?.add { $0.add(.detail, foundDetailPrefix + "\(count)") } }
            return output
        }
    }
}
