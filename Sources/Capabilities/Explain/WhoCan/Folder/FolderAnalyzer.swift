internal import API
internal import Audit
internal import CommandLine
internal import Encodings
internal import Identities
internal import ParameterStore
internal import Policies
internal import Secrets
internal import SignIn
internal import State

/// Finds the readers of many secrets or parameters of one account, with the same analyzers as for one.
///
/// It indexes grants and policies by the literal start of their patterns, and evaluates only the principals that can
/// reach a name. The work thus grows with the answer, and not with the product of names and principals.
struct FolderAnalyzer {
    private static let byteCountMax = 2 << 20
    private static let timeLimit = Swift.Duration.seconds(5)

    private let principals: AccountPrincipals
    private let selection: ValueSelection
    private let onlyAccount: AccountID?
    private let actions: [QueriedAction]
    /// Counts from the end of the indexing, which would otherwise leave a large account no time for its page.
    private var deadline = ContinuousClock.now
    private var grants = PrefixIndex<AccessGrant>()
    private var usersAndRoles = PrefixIndex<AnalyzedPrincipal.Name>()
    private var resolved: [AnalyzedPrincipal.Name: AnalyzedPrincipal?] = [:]
    private var trustAnalyzer: RoleTrustAnalyzer

    private var resources: [String] = []
    private var entries: [FolderAccess.Reader: (details: FolderAccess.Reader, resources: [Int])] = [:]
    private var resourceNotes: [String] = []
    private var byteCount = 0

    private var services: Services { principals.services }
    /// Whether the page must end.
    var isFull: Bool { byteCount >= Self.byteCountMax || .now >= deadline }

    init(of id: AccountID, for selection: ValueSelection, _ services: Services, within onlyAccount: AccountID?) throws {
        guard let account = try services.identities.account(id) else {
            throw CommandFailure("there is no account \(id)")
        }
        principals = try AccountPrincipals(of: account, services)
        self.selection = selection
        self.onlyAccount = onlyAccount
        actions = try
            (selection.isForParameters
            ? ParameterAccessAnalyzer.allActions() : SecretAccessAnalyzer.allActions(services)).filter(\.returnsValues)
        trustAnalyzer = RoleTrustAnalyzer(principals, expandsAccount: false)
        grants = PrefixIndex(grants: Array(principals.currentGrants))
        var namesByPrefix: [(prefix: [UInt8], value: AnalyzedPrincipal.Name)] = []
        for name in principals.usersAndRoles {
            guard let policies = try resolve(name)?.permissions.policies else { continue }
            for prefix in Set(actions.flatMap { policies.allowedResourcePrefixes(of: $0.action) }) {
                namesByPrefix.append((prefix: prefix, value: name))
            }
        }
        usersAndRoles = PrefixIndex(entries: namesByPrefix)
        deadline = .now + Self.timeLimit
    }

    /// Adds the readers of a secret or a parameter, unless it has just been deleted.
    mutating func add(_ arn: String) throws {
        guard let analyzer = try makeAnalyzer(for: arn) else { return }
        resources.append(arn)
        let notes = try analyzer.notes().map { "\(analyzer.grantName): \($0)" }
        resourceNotes += notes
        byteCount += notes.reduce(arn.utf8.count) { $0 + $1.utf8.count }
        for name in try candidates(of: analyzer) {
            guard let principal = try resolve(name), let entry = try analyzer.entry(for: principal),
                let grant = entry.grants.min(by: { $0.onlyIf.count < $1.onlyIf.count })
            else { continue }
            let reader = FolderAccess.Reader(
                account: principals.account.basis.account.description, principal: name.text, type: name.kind,
                read: entry.read, by: grant.statements.map(\.place), onlyIf: grant.onlyIf)
            if entries[reader] == nil {
                let details = try addingTrust(of: principal, to: reader)
                entries[reader] = (details, [])
                byteCount += JSONText.bytes(details).count
            }
            entries[reader]?.resources.append(resources.count - 1)
            byteCount += 5
        }
    }

    func notes() throws -> [String] { try resourceNotes + principals.approvalNotes(for: selection.namePattern) }

    func page() throws -> FolderAccess {
        let store = services.state.store
        return FolderAccess(
            resources: resources, entries: entries.values.map { .init(reader: $0.details, resources: $0.resources) },
            homeRegion: try store.schema.pairedClusters?.homeCluster(of: principals.account.basis.account, in: store),
            callerIdPrefix: principals.signInSettings.map { "\($0.issuer):\($0.clientId):" })
    }

    private func makeAnalyzer(for arn: String) throws -> (any AccessAnalyzer)? {
        if let id = ParameterID(arn: arn) {
            return try ParameterAccessAnalyzer(
                of: id, for: actions, services, within: onlyAccount, principals: principals)
        }
        guard let address = SecretIdentifier(arn, in: services.scope).address(for: principals.account.basis.account)
        else { return nil }
        return try SecretAccessAnalyzer(
            of: address, for: actions, services, within: onlyAccount, principals: principals)
    }

    private func candidates(of analyzer: any AccessAnalyzer) throws -> Set<AnalyzedPrincipal.Name> {
        let named = try analyzer.namedPrincipals()
        let local =
            named.contains { $0.kind == .public }
            ? principals.usersAndRoles : usersAndRoles.values(for: ARN(analyzer.arn)?.resource ?? "")
        let grantees = principals.grantees(of: analyzer.grantName, among: grants.values(for: analyzer.grantName))
        return Set([principals.root] + local + grantees + named)
    }

    private mutating func resolve(_ name: AnalyzedPrincipal.Name) throws -> AnalyzedPrincipal? {
        if let principal = resolved[name] { return principal }
        let principal = try principals.resolve(name)
        resolved.updateValue(principal, forKey: name)
        return principal
    }

    private mutating func addingTrust(of principal: AnalyzedPrincipal, to reader: FolderAccess.Reader) throws
        -> FolderAccess.Reader
    {
        guard let role = principal.role, let roleName = ARN(reader.principal)?.resourcePath.last else { return reader }
        var reader = reader
        let (trusted, stopReason) = try trustAnalyzer.trustedPrincipals(of: role, until: .now + Self.timeLimit)
        reader.assumedBy = trusted
        reader.assumedByIsTruncated = stopReason != .complete
        let signInGrants = principals.account.identities.roleAndTrustPolicy(ofRole: roleName)?.role.signInGrants ?? []
        var teams = signInGrants.filter { $0.kind == "team" && $0.issuer == principals.signInSettings?.issuerName }
            .map(\.name)
        if role.trustPolicy.admitsByGrant {
            teams += principals.currentGrants.flatMap { [$0.grantee] + ($0.approval?.allApprovers ?? []) }
                .filter { $0.kind == .team }.map(\.name)
        }
        reader.teams = Set(teams).sorted()
        return reader
    }
}
