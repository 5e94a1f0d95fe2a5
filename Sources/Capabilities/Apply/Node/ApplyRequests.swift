internal import API
internal import AccessGrants
internal import AuditRecords
internal import CommandLine
internal import IAM
internal import Identities
internal import Notifications
internal import Operator
internal import Processes
internal import Providers
internal import SignIn
internal import State

// The requests that `conclave apply` sends to a running node, besides those of the single commands.

struct DescribeNodeStateRequest: AdminRequest {
    static let path = ["apply", "_0", "describe"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> NodeState {
        _ = try await node.caughtUpServices()
        return try NodeState(node.store)
    }
}

struct PlanGrantsRequest: AdminRequest {
    let account: String
    let query: GrantQuery
    let after: GrantQuery.NodeChanges

    enum CodingKeys: String, CodingKey { case account, query = "_1", after }

    static let path = ["apply", "_0", "planGrants"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? {
        var fields = AuditFields(.read, operation: PlanAccessGrants.name)
        fields.add(.account, account)
        return fields
    }

    func answer(on node: NodeContext) async throws -> GrantPlan {
        let services = try await node.caughtUpServices()
        let id = try accountID(account)
        return try await runBlocking { try query.answer(in: id, services, after: after, call: nil) }
    }
}

/// Looks for a typo in the pattern of a new grant.
struct CheckPatternRequest: AdminRequest {
    struct Answer: Codable { let warning: String? }

    let account: String
    let pattern: String

    static let path = ["apply", "_0", "checkPattern"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> Answer {
        _ = try await node.caughtUpServices()
        let check = PatternCheck(try SecretPattern(pattern), isGranted: false)
        return Answer(warning: try await check.warning(in: try accountID(account), of: node.store))
    }
}

/// Adds, changes or removes a grant of a plan that the operator has confirmed.
struct ChangeGrantRequest: AdminRequest {
    let account: String
    let change: Change<DeclaredGrant>

    enum CodingKeys: String, CodingKey { case account, change = "_1" }

    static let path = ["apply", "_0", "changeGrant"]
    static let impact = AdminImpact.needsConsent
    var auditFields: AuditFields? { change.auditFields(in: account) }

    func answer(on node: NodeContext) async throws { try await change.apply(in: account, on: node) }
}

/// Changes the files that a recorded revocation refers to.
struct ChangeRevocationRequest: AdminRequest {
    let account: String
    let change: RevocationChange

    enum CodingKeys: String, CodingKey { case account, change = "_1" }

    static let path = ["apply", "_0", "changeRevocation"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { change.auditFields(in: account) }

    func answer(on node: NodeContext) async throws { try await change.apply(in: account, on: node) }
}

/// Waits briefly until the regions that share the account have its grants.
struct ConfirmGrantsRequest: AdminRequest {
    let account: String

    static let path = ["apply", "_0", "confirmGrants"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> RegionConfirmation {
        try await RevocationQuery(account: try accountID(account).description).answer(on: node)
    }
}

/// Records the files that manage a provider or a receiver.
struct SetManagedByRequest: AdminRequest {
    enum ItemKind: String, Codable { case provider, receiver }

    let files: [String]
    let kind: ItemKind
    /// A provider's issuer, or a receiver's name.
    let name: String

    enum CodingKeys: String, CodingKey { case files = "_0", kind = "_1", name }

    static let path = ["apply", "_0", "setManagedBy"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? {
        AuditFields(
            .write, ApplyAuditAction.setManagedBy, [kind.rawValue: name, "files": files.joined(separator: " ")])
    }

    func answer(on node: NodeContext) async throws {
        let services = try await node.caughtUpServices()
        let command: Command? =
            kind == .provider ? .setManagedBy(files, ofProvider: name) : .setManagedBy(files, ofReceiver: name)
        guard let command, ManagedBy.isValid(files) else { throw CommandFailure("a name is invalid") }
        guard try await services.stateHandle.proposeAndWait(command) == .done else {
            throw CommandFailure("the \(kind.rawValue) was removed meanwhile")
        }
    }
}

struct RecordAppliedRequest: AdminRequest {
    let update: AppliedSettings.Update

    enum CodingKeys: String, CodingKey { case update = "_0" }

    static let path = ["apply", "_0", "recordApplied"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? {
        AuditFields(.write, ApplyAuditAction.setManagedBy, ["section": update.sectionName])
    }

    func answer(on node: NodeContext) async throws {
        let services = try await node.caughtUpServices()
        try await services.stateHandle.proposeAndWait(Command(try update.command())).throwIfRefused()
    }
}

extension GrantWrite {
    fileprivate func auditFields(in account: String) -> AuditFields {
        var fields = AuditFields(.write, operation: ApplyAccessGrant.name)
        fields.add(.account, account)
        fields.add(auditFields)
        return fields
    }

    fileprivate func apply(in account: String, on node: NodeContext) async throws {
        let services = try await node.caughtUpServices()
        let account = try accountID(account)
        let signIn = try services.state.store.signIn.settings()
        do {
            try await AccountManager(services).changeIdentities(account) { identities throws(IdentityFailure) in
                var editor = GrantEditor(
                    identities: identities, signIn: signIn, now: services.now().millisecondsSince1970 / 1_000)
                do { try apply(to: &editor) } catch {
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
}

private func accountID(_ text: String) throws(CommandFailure) -> AccountID {
    guard let id = AccountID(text) else { throw CommandFailure("'\(text)' is not the number of an account") }
    return id
}

extension AccountIdentities {
    fileprivate var changesFitInLogEntry: Bool {
        var copy = self
        return copy.takeChanges().allSatisfy { ChangeIdentities.Row(key: $0.key, content: $0.content).fitsInLogEntry }
    }
}
