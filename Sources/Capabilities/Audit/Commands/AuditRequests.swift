internal import API
internal import AuditRecords
internal import AuditTrail
internal import Crypto
internal import FoundationEssentials
internal import Operator
internal import ParameterStore
internal import Processes
internal import Secrets
internal import State

/// Every command that reads the trails sends this first, which records the command in the audit trail.
struct GetAuditOverviewRequest: AdminRequest {
    let command: String

    static let path = ["audit", "_0", "overview"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { AuditFields(.read, AuditCapabilityAction.readAuditTrail, ["command": command]) }

    func answer(on node: NodeContext) async throws -> AuditOverview {
        try await node.auditHandler.overview(copyListMaxAge: .zero)
    }

    static func response(for answer: AuditOverview) -> AdminHandler.Response { .init(camelCaseJSON: answer) }
}

struct ListSecretSummariesRequest: AdminRequest {
    static let path = ["audit", "_0", "secrets"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> [SecretSummary] {
        try await runBlocking { try secrets(in: node.store) }
    }

    static func response(for answer: [SecretSummary]) -> AdminHandler.Response { .init(camelCaseJSON: answer) }

    private func secrets(in store: StateStore) throws -> [SecretSummary] {
        var secrets: [SecretSummary] = []
        for account in try store.accounts() {
            var query = ListQuery(account: account)
            query.includesScheduled = true
            repeat {
                let page = try store.secrets.list(query, through: .unrestricted)
                secrets += page.records.map { record in
                    SecretSummary(
                        arn: store.secrets.arn(of: record).description, account: account.description,
                        name: record.name.rawValue,
                        createdAt: record.createdAt.millisecondsSince1970,
                        lastReadOn: record.lastAccessedDay?.start.millisecondsSince1970,
                        isDeleted: record.deletion != nil,
                        labels: Dictionary(record.versions.map { ($0.id.rawValue, $0.labels.map(\.rawValue)) }) { $1 })
                }
                query.cursor = page.next
            } while query.cursor != nil
        }
        return secrets
    }
}

/// Lists the parameters whose paths have the prefix.
struct ListParameterSummariesRequest: AdminRequest {
    let prefix: String

    static let path = ["audit", "_0", "parameters"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> [SecretSummary] {
        try await runBlocking { [store = node.store] in
            try store.accounts().flatMap {
                try store.parameters.list(
                    of: $0, startingWith: prefix, after: nil, limit: .max, through: .unrestricted
                ).items
            }.map { SecretSummary($0, in: store) }
        }
    }

    static func response(for answer: [SecretSummary]) -> AdminHandler.Response { .init(camelCaseJSON: answer) }
}

/// Forwards a request to one node's trail.
struct ReadTrailRequest: AdminRequest {
    let node: UInt64
    let request: TrailRequest
    /// Only sent: without it, a node of release 0.13.0 does not read other nodes' copies of the trail.
    var takesCopies = true

    enum CodingKeys: String, CodingKey { case node, request = "_1", takesCopies }

    static let path = ["audit", "_0", "ask"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    /// - Returns: The JSON of a ``TrailAnswer``, whose type of value depends on ``request``.
    func answer(on localNode: NodeContext) async throws -> SecretBytes {
        let json = try await localNode.auditHandler.sendUsingCopies(node, request)
        return json.withUnsafeBytes { SecretBytes(copying: $0) }
    }
}

struct FindRegionGapsRequest: AdminRequest {
    let question: RegionGapQuery

    static let path = ["auditRegionGaps", "_0"]
    static let impact = AdminImpact.harmless
    /// The command's ``GetAuditOverviewRequest`` has the record.
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> [RegionGap] {
        try await AuditClient(inProcess: node, isLaterPage: true).regionGaps(for: question)
    }
}

extension AdminHandler.Response {
    /// Keeps the members' names in camel case, as released commands expect of these answers.
    fileprivate init(camelCaseJSON value: some Encodable) {
        do {
            self.init(body: try JSONEncoder().encode(value).withUnsafeBytes { SecretBytes(copying: $0) })
        } catch {
            self.init(error: "the node cannot answer: \(error)")
        }
    }
}
