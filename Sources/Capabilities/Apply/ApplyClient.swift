internal import AWSClient
internal import Backups
internal import CommandLine
internal import Crypto
internal import Explain
internal import HTTPClient
internal import Identities
internal import JSON
internal import Notifications
internal import Operator
internal import Providers
internal import SignIn

/// Reads and changes a cluster for `conclave apply`, over the admin socket or the API.
struct ApplyClient {
    /// What a step has to tell the user.
    struct Outcome {
        var warnings: [String] = []
        var newWebhook: NewWebhook?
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
        try JSONText.value(NodeState.self, from: try node().sendRequest(ApplyRequest.describe))
    }

    func plan(_ query: GrantQuery, after changes: GrantQuery.NodeChanges = .init()) async throws -> GrantPlan {
        let answer = try await send(PlanAccessGrants.Input(query), to: PlanAccessGrants.name) {
            .planGrants(account: $0, query, after: changes)
        }
        return try JSONText.value(GrantPlan.self, from: answer)
    }

    func perform(_ step: Plan.Step, _ secrets: FileSecrets) async throws -> Outcome {
        switch step {
        case .grant(let change):
            _ = try await send(change, to: ApplyAccessGrant.name) { .changeGrant(account: $0, change) }
        case .revocation(let change):
            _ = try await send(change, to: ApplyAccessGrant.name) { .changeRevocation(account: $0, change) }
        case .signIn(let change):
            guard let new = change.new?.item else { break }
            try node().enableSignIn(new.settings, clientSecret: secrets.clientSecret, new.connection)
        case .forgetSignIn(let file): try record(.signIn(nil, file: file))
        case .schedule(let change):
            if let new = change.new?.item { return Outcome(warnings: try node().set(new)) }
        case .provider(let change):
            if let new = change.new {
                if !change.changesOnlyOwners { try node().allow(new.item) }
                _ = try node().sendRequest(ApplyRequest.setManagedBy(new.managedBy, .provider, name: new.item.issuer))
            } else if let old = change.old {
                try node().remove(old.item)
            }
        case .receiver(let change): return try perform(change, secrets)
        }
        return Outcome()
    }

    func record(_ update: AppliedSettings.Update) throws {
        _ = try node().sendRequest(ApplyRequest.recordApplied(update))
    }

    /// Looks for typos in the first new patterns, each of which costs a search. A caller who may not search, or a node
    /// of release 0.11.0, gives no warning.
    func warnOfUnmatchedPatterns(in plan: Plan) async {
        var seen: Set<String> = []
        var failedKinds: Set<Bool> = []
        for case .grant(let change) in plan.steps where change.old == nil {
            guard let grant = change.item, grant.right.takesPattern, let pattern = try? SecretPattern(grant.pattern),
                !failedKinds.contains(pattern.isForParameters), seen.insert(grant.pattern).inserted
            else { continue }
            guard seen.count <= Self.searchedPatternCountMax else {
                return FileHandles.printToStandardError(
                    "Warning: only the first \(Self.searchedPatternCountMax) new patterns were checked for typos.")
            }
            do {
                if let text = try await warning(about: pattern) { FileHandles.printToStandardError("Warning: \(text)") }
            } catch { failedKinds.insert(pattern.isForParameters) }
        }
    }

    private func warning(about pattern: SecretPattern) async throws -> String? {
        if case .api(let client) = transport {
            return try await PatternCheck(pattern, isGranted: false).warning(asking: client)
        }
        guard let account else { return nil }
        let answer = try node().sendRequest(ApplyRequest.checkPattern(account: account, pattern: pattern.text))
        return try JSONText.value(ApplyRequest.PatternVerdict.self, from: answer).warning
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
        do { _ = try node().sendRequest(ApplyRequest.setManagedBy(new.managedBy, .receiver, name: name)) } catch {
            // Throwing would lose the signing key, which cannot be read again.
            guard outcome.newWebhook != nil else { throw error }
            outcome.warnings.append("the file does not manage \(new.item.label) yet (\(error)); apply it again")
        }
        return outcome
    }

    private func send(_ input: some Encodable, to operation: String, onNode request: (String) -> ApplyRequest)
        async throws -> SecretBytes
    {
        if case .api(let client) = transport {
            return try await client.query(operation, JSONText.bytes(input), allowsStaleRead: false, release: "0.11.0")
        }
        guard let account else {
            throw CommandFailure("give --account, since there are several; 'conclave operator account list' shows them")
        }
        return try node().sendRequest(request(account))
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
