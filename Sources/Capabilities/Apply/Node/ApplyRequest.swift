internal import CommandLine
internal import API
internal import AuditRecords
internal import Explain
internal import IAM
internal import Identities
internal import Notifications
internal import Operator
internal import Processes
internal import Providers
internal import SignIn
internal import State

/// The requests that `conclave apply` sends to a running node, besides those of the single commands.
enum ApplyRequest: AdminRequestEnum {
    enum ItemKind: String, Codable { case provider, receiver }
    struct PatternVerdict: Codable { let warning: String? }

    /// The response is a ``NodeState``.
    case describe
    /// The response is a ``GrantPlan``.
    case planGrants(account: String, GrantQuery, after: GrantQuery.NodeChanges)
    /// The response is a ``PatternVerdict``.
    case checkPattern(account: String, pattern: String)
    case changeGrant(account: String, Change<DeclaredGrant>)
    case changeRevocation(account: String, RevocationChange)
    /// - Parameter name: A provider's issuer, or a receiver's name.
    case setManagedBy([String], ItemKind, name: String)
    case recordApplied(AppliedSettings.Update)

    static var jsonWrapperKey: String? { "apply" }
    var timeoutSeconds: Int { 60 }

    var auditFields: AuditFields? {
        var fields: AuditFields
        switch self {
        case .describe, .checkPattern: return nil
        case .planGrants(let account, _, _):
            fields = AuditFields(.read, operation: PlanAccessGrants.name)
            fields.add(.account, account)
        case .changeGrant(let account, let change): fields = Self.auditFields(of: change, in: account)
        case .changeRevocation(let account, let change): fields = Self.auditFields(of: change, in: account)
        case .setManagedBy(let files, let kind, let name):
            fields = AuditFields(
                .write, ApplyAuditAction.setManagedBy, [kind.rawValue: name, "files": files.joined(separator: " ")])
        case .recordApplied(let update):
            fields = AuditFields(.write, ApplyAuditAction.setManagedBy, ["section": update.sectionName])
        }
        return fields
    }

    private static func auditFields(of change: some GrantWrite, in account: String) -> AuditFields {
        var fields = AuditFields(.write, operation: ApplyAccessGrant.name)
        fields.add(.account, account)
        fields.add(change.auditFields)
        return fields
    }

    func answer(on node: NodeContext) async throws -> AdminHandler.Response {
        let services = try node.services()
        try await services.stateHandle.catchUpUnlessStalled()
        switch self {
        case .describe: return AdminHandler.Response(json: try NodeState(node.store))
        case .planGrants(let account, let query, let nodeChanges):
            let id = try Self.accountID(account)
            return AdminHandler.Response(
                json: try await runBlocking { try query.answer(in: id, services, after: nodeChanges, call: nil) })
        case .checkPattern(let account, let pattern):
            let check = PatternCheck(try SecretPattern(pattern), isGranted: false)
            let warning = try await check.warning(in: try Self.accountID(account), of: node.store)
            return AdminHandler.Response(json: PatternVerdict(warning: warning))
        case .changeGrant(let account, let change):
            try await Self.apply(change, in: try Self.accountID(account), services)
        case .changeRevocation(let account, let change):
            try await Self.apply(change, in: try Self.accountID(account), services)
        case .setManagedBy(let files, let kind, let name):
            let command: Command? =
                kind == .provider ? .setManagedBy(files, ofProvider: name) : .setManagedBy(files, ofReceiver: name)
            guard let command, ManagedBy.isValid(files) else { throw CommandFailure("a name is invalid") }
            guard try await services.stateHandle.proposeAndWait(command) == .done else {
                throw CommandFailure("the \(kind.rawValue) was removed meanwhile")
            }
        case .recordApplied(let update):
            try await services.stateHandle.proposeAndWait(Command(try update.command())).throwIfRefused()
        }
        return AdminHandler.Response()
    }

    private static func apply(_ change: some GrantWrite, in account: AccountID, _ services: Services) async throws {
        if let blocker = try GrantQuery.upgradeBlocker(in: services.state.store, for: change.grantChanges) {
            throw CommandFailure(blocker)
        }
        let signIn = try services.state.store.signIn.settings()
        do {
            try await AccountManager(services).changeIdentities(account) { identities throws(IdentityFailure) in
                var editor = GrantEditor(
                    identities: identities, signIn: signIn, now: services.now().millisecondsSince1970 / 1_000)
                do { try change.apply(to: &editor) } catch {
                    throw IdentityFailure(.invalidInput, GrantEditor.message(of: error))
                }
                try editor.identities.checkGrowth(since: identities)
                guard editor.identities.changesFitInLogEntry else {
                    throw IdentityFailure(.limitExceeded, "the grantee's policies are too long; remove white space")
                }
                identities = editor.identities
            }
        } catch let failure as IdentityFailure { throw CommandFailure(GrantEditor.message(of: failure)) }
    }

    private static func accountID(_ text: String) throws(CommandFailure) -> AccountID {
        guard let id = AccountID(text) else { throw CommandFailure("'\(text)' is not the number of an account") }
        return id
    }
}

extension AccountIdentities {
    fileprivate var changesFitInLogEntry: Bool {
        var copy = self
        return copy.takeChanges().allSatisfy { ChangeIdentities.Row(key: $0.key, content: $0.content).fitsInLogEntry }
    }
}
