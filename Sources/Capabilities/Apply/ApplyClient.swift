internal import AWSClient
internal import AccessGrants
internal import Backups
internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import Identities
internal import JSON
internal import Notifications
internal import Operator
internal import Providers
internal import Regions
internal import SignIn

/// Reads and changes a cluster for `conclave apply`, over the admin socket or the API.
struct ApplyClient {
    /// What a step has to tell the user.
    struct Outcome {
        var warnings: [String] = []
        var newWebhook: NewWebhook?
        /// To throw once the signing key is printed, which cannot be read again.
        var failure: (any Error)?
    }

    struct NewWebhook: Encodable {
        let name: String
        let signingKey: String
    }

    private static let searchedPatternCountMax = 100

    private let transport: QueryTransport
    /// The account whose grants a node changes; nil if there are several, and none was chosen.
    private var account: String?

    init(_ transport: QueryTransport, account: String?) throws {
        self.transport = transport
        self.account = account
        guard isOnNode || account == nil else {
            throw CommandFailure("--account is for a node; over the API, your own account is used")
        }
        if isOnNode, account == nil, case let accounts = try nodeState().accounts, accounts.count == 1 {
            self.account = accounts[0]
        }
    }

    var isOnNode: Bool { if case .adminSocket = transport { true } else { false } }

    func nodeState() throws -> NodeState {
        try node().send(DescribeNodeStateRequest())
    }

    /// Whether a file of this name manages grants. False on a node whose account is not chosen.
    func hasGrants(ofFile name: String) async throws -> Bool {
        guard !isOnNode || account != nil else { return false }
        return try await ask(GrantQuery(name: name)).managedBy?.contains(name) == true
    }

    /// - Parameter dropsSafeguards: Whether grants may lose an approval or a second factor.
    func plan(
        _ grants: [DeclaredGrant], ofFile name: String, dropsSafeguards: Bool, after changes: GrantQuery.NodeChanges
    ) async throws -> GrantPlan {
        var plan = try await ask(GrantQuery(name: name, grants: grants, prune: true), after: changes)
        if !dropsSafeguards { plan.remarks.blockers += plan.lostSafeguards }
        if plan.remarks.problems.isEmpty, plan.lacksApprovalCheck {
            try plan.checkApprovals(among: try await ask(GrantQuery(name: name)).grants ?? [])
        }
        return plan
    }

    func ask(_ query: GrantQuery, after changes: GrantQuery.NodeChanges = .init()) async throws -> GrantPlan {
        guard case .api(let client) = transport else {
            return try node().send(PlanGrantsRequest(account: chosenAccount(), query: query, after: changes))
        }
        let answer = try await client.callApply(PlanAccessGrants.name, PlanAccessGrants.Input(query))
        return try JSONText.value(GrantPlan.self, from: answer)
    }

    func perform(_ step: Plan.Step, _ secrets: FileSecrets) async throws -> Outcome {
        switch step {
        case .grant(let change):
            try await write(change) { ChangeGrantRequest(account: $0, change: change) }
        case .revocation(let change):
            try await write(change) { ChangeRevocationRequest(account: $0, change: change) }
        case .signIn(let change):
            guard let new = change.new?.item else { break }
            try node().enableSignIn(new.settings, clientSecret: secrets.clientSecret, new.connection)
        case .forgetSignIn(let file): try record(.signIn(nil, file: file))
        case .schedule(let change):
            if let new = change.new?.item { return Outcome(warnings: try node().set(new)) }
        case .provider(let change):
            if let new = change.new {
                if !change.changesOnlyOwners { try node().allow(new.item) }
                try node().send(SetManagedByRequest(files: new.managedBy, kind: .provider, name: new.item.issuer))
            } else if let old = change.old {
                try node().remove(old.item)
            }
        case .receiver(let change): return try perform(change, secrets)
        }
        return Outcome()
    }

    /// Waits briefly until the regions that share the account have its grants. A plan never ends the caller's own right
    /// to apply, so it can still ask.
    func regionConfirmation() async throws -> RegionConfirmation {
        switch transport {
        case .api(let client):
            do { return try await RevocationCheck(client).confirmation() } catch { return .init(failure: error) }
        case .adminSocket(let node):
            let request = ConfirmGrantsRequest(account: try chosenAccount())
            // A node of release 0.13.0 confirms nothing, but can tell that it has no other region.
            do { return try node.send(request) } catch {
                return .init(failure: error, regions: try? node.pairedRegions())
            }
        }
    }

    func record(_ update: AppliedSettings.Update) throws {
        try node().send(RecordAppliedRequest(update: update))
    }

    /// Looks for typos in the first new patterns, each of which costs a search. A caller who may not search gets
    /// no warning.
    func warnOfUnmatchedPatterns(in plan: Plan) async {
        var seen: Set<String> = []
        var failedKinds: Set<Bool> = []
        for case .grant(let change) in plan.steps where change.old == nil {
            guard let grant = change.item, grant.right.takesPattern, let pattern = try? SecretPattern(grant.pattern),
                !failedKinds.contains(pattern.isForParameters), seen.insert(grant.pattern).inserted
            else { continue }
            guard seen.count <= Self.searchedPatternCountMax else { return }
            do {
                if let text = try await warning(about: pattern) { FileHandles.warn(text) }
            } catch { failedKinds.insert(pattern.isForParameters) }
        }
    }

    private func warning(about pattern: SecretPattern) async throws -> String? {
        if case .api(let client) = transport {
            return try await PatternCheck(pattern, isGranted: false).warning(asking: client)
        }
        guard let account else { return nil }
        return try node().send(CheckPatternRequest(account: account, pattern: pattern.text)).warning
    }

    private func perform(_ change: Change<ReceiverSettings>, _ secrets: FileSecrets) throws -> Outcome {
        if let old = change.old, !change.changesOnlyOwners { try node().remove(old.item) }
        guard let new = change.new else { return Outcome() }
        let name = new.item.name
        var outcome = Outcome()
        if !change.changesOnlyOwners {
            let (key, warnings) = try node().add(new.item, url: secrets.urlsByReceiver[name] ?? "")
            outcome = Outcome(warnings: warnings, newWebhook: key.map { NewWebhook(name: name, signingKey: $0) })
        }
        do { try node().send(SetManagedByRequest(files: new.managedBy, kind: .receiver, name: name)) } catch {
            outcome.failure = error
        }
        return outcome
    }

    private func write<Request: AdminRequest>(_ change: some GrantWrite, onNode request: (String) -> Request)
        async throws
    where Request.Answer == Void {
        switch transport {
        case .adminSocket(let node): try node.send(request(try chosenAccount()))
        case .api(let client): _ = try await client.callApply(ApplyAccessGrant.name, change)
        }
    }

    private func chosenAccount() throws -> String {
        guard let account else {
            throw CommandFailure("give --account, since there are several; 'conclave operator account list' shows them")
        }
        return account
    }

    private func node() throws -> AdminClient {
        guard case .adminSocket(let node) = transport else {
            throw CommandFailure(
                "only a node can check or apply sign-in, providers, snapshot-schedule and receivers; "
                    + "run this there with --data-dir, or add --only-grants")
        }
        return node
    }
}

extension APIClient {
    fileprivate func callApply(_ operation: String, _ input: some Encodable) async throws -> SecretBytes {
        try await query(operation, JSONText.bytes(input), allowsStaleRead: false)
    }
}
