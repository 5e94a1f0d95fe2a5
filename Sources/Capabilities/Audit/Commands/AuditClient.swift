internal import API
internal import ArgumentParser
internal import AuditRecords
package import AuditTrail
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Operator
internal import ParameterStore
internal import Processes
internal import Secrets
internal import State

/// Accesses a cluster's audit trails through one node, either over its admin socket or from within its process.
package struct AuditClient: ClusterTrails {
    private enum Transport {
        case socket(AdminClient)
        case inProcess(NodeContext)
    }

    /// The exit status of a command that did not get a response from every node.
    static let incompleteExitCode = ExitCode(2)
    /// The number of secrets that fit into one response, even with the most and longest labels.
    private static let secretsPerPage = 250
    private static let parametersPerPage = 100

    private let transport: Transport
    let overview: AuditOverview
    let trailSetting: TrailSetting
    /// The trails that a search reads, by ``ChainID/key``.
    var trailKeys: [UInt64]

    /// Connects over the admin socket, and records the command in the audit trail.
    init(socket node: AdminClient, command: String) async throws {
        let setting = try node.send(GetTrailSettingRequest())
        let overview = try await runBlocking { try node.send(GetAuditOverviewRequest(command: command)) }
        self.init(.socket(node), overview, setting)
    }

    /// - Parameter isLaterPage: True for a page after the first, which reuses a recent list of copies instead of
    ///   querying all nodes again.
    init(inProcess node: NodeContext, isLaterPage: Bool) async throws {
        let overview = try await node.auditHandler.overview(
            copyListMaxAge: isLaterPage ? .seconds(30) : .zero)
        self.init(.inProcess(node), overview, try TrailSetting(on: node))
    }

    private init(_ transport: Transport, _ overview: AuditOverview, _ trailSetting: TrailSetting) {
        self.transport = transport
        self.overview = overview
        self.trailSetting = trailSetting
        trailKeys = overview.searched
    }

    package func chainKeys() -> [UInt64] { trailKeys }
    var activeNodes: [AuditOverview.Member] { overview.members.filter { !$0.isRemoved } }

    func send<Value: Codable>(_ nodeID: UInt64, _ request: TrailRequest) async throws -> Value {
        let request = ReadTrailRequest(node: nodeID, request: request)
        let json =
            switch transport {
            case .inProcess(let node): try await request.answer(on: node)
            case .socket(let node): try await runBlocking { try node.send(request) }
            }
        return try TrailAnswer.value(in: json.withUnsafeBytes { Data($0) })
    }

    package func search(_ query: AuditQuery, on node: UInt64, from start: UInt64, limit: Int) async throws -> AuditPage
    {
        try await send(node, .search(query, from: start, limit: limit))
    }

    /// Returns the other regions whose records may belong in the answer.
    func regionGaps(for question: RegionGapQuery) async throws -> [RegionGap] {
        switch transport {
        case .inProcess(let node): return try await RegionGapFinder(node: node, client: self, question: question).gaps()
        case .socket(let node):
            return try await runBlocking { try node.send(FindRegionGapsRequest(question: question)) }
        }
    }

    func send(_ request: ListHoldersRequest) async throws -> ListHoldersRequest.Answer {
        switch transport {
        case .inProcess(let node): try await request.answer(on: node)
        case .socket(let node): try await runBlocking { try node.send(request) }
        }
    }

    /// Notices to include in the first page of each response.
    var notices: [String] {
        trailSetting.isOff
            ? ["The audit trail is off, so new calls are not recorded; 'conclave audit enable' on a node starts it."]
            : []
    }

    /// Returns one page of the secrets that the viewer may see. Over the admin socket, returns all secrets at once.
    ///
    /// - Parameter parameterPrefix: If given, lists the parameters whose paths start with it instead.
    func secrets(from cursor: SecretListCursor, parameterPrefix: String?, for viewer: Viewer) async throws -> (
        secrets: [SecretSummary], next: SecretListCursor?
    ) {
        let store: StateStore
        switch transport {
        case .inProcess(let node): store = node.store
        case .socket(let node):
            return try await runBlocking {
                guard let parameterPrefix else { return (try node.send(ListSecretSummariesRequest()), nil) }
                return (try node.send(ListParameterSummariesRequest(prefix: parameterPrefix)), nil)
            }
        }
        return try await runBlocking {
            let accounts = try (viewer.onlyAccount.map { [$0] } ?? store.accounts()).filter {
                $0.rawValue >= cursor.account
            }
            guard let account = accounts.first else { return ([], nil) }
            let after = account.rawValue == cursor.account ? cursor.after : nil
            let nextAccount = accounts.dropFirst().first.map { SecretListCursor(account: $0.rawValue) }
            if let parameterPrefix {
                let page = try store.parameters.list(
                    of: account, startingWith: parameterPrefix,
                    after: after.map { String(decoding: $0, as: UTF8.self) },
                    limit: Self.parametersPerPage, through: .unrestricted)
                let next = page.cursor.map { SecretListCursor(account: account.rawValue, after: Array($0.utf8)) }
                return (page.items.map { SecretSummary($0, in: store) }, next ?? nextAccount)
            }
            var query = ListQuery(account: account)
            query.includesScheduled = true
            query.limit = Self.secretsPerPage
            query.cursor = after.flatMap(ListCursor.init)
            let page = try store.secrets.list(query, through: .unrestricted)
            let next = page.next.map { SecretListCursor(account: account.rawValue, after: $0.bytes) }
            return (page.records.map { SecretSummary($0, in: store) }, next ?? nextAccount)
        }
    }
}

/// A pagination cursor over the secrets of all accounts.
struct SecretListCursor: Codable, Sendable {
    var account: UInt64 = 0
    /// The ``ListCursor`` within that account, encoded; nil to start with its first secret.
    var after: [UInt8]?
}

extension SecretSummary {
    /// The state has neither a parameter's first date nor its last read.
    init(_ parameter: ListedParameter, in store: StateStore) {
        self.init(
            arn: parameter.id.arn(in: store.scope), account: parameter.id.account.description,
            name: "ssm:" + parameter.id.name.path, createdAt: parameter.valueCreatedAt.millisecondsSince1970,
            lastReadOn: nil, isDeleted: false,
            labels: Dictionary(parameter.labels.map { (String($0.key), $0.value) }) { $1 })
    }

    init(_ record: SecretRecord, in store: StateStore) {
        self.init(
            arn: store.secrets.arn(of: record).description, account: record.account.description,
            name: record.name.rawValue,
            createdAt: record.createdAt.millisecondsSince1970,
            lastReadOn: record.lastAccessedDay?.start.millisecondsSince1970,
            isDeleted: record.deletion != nil,
            labels: Dictionary(
                record.versions.filter { !$0.labels.isEmpty }.map { ($0.id.rawValue, $0.labels.map(\.rawValue)) }
            ) { $1 })
    }
}
