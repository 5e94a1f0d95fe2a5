internal import AuditRecords
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Node
internal import Operator
internal import ParameterStore
internal import Secrets
internal import State

/// Proposes one write of `conclave operator snapshot restore-secret` or `conclave operator undo`.
struct ProposeRestoreRequest: AdminRequest {
    /// The command builds the mutation with the cluster's keys, just as a node would.
    let encodedMutation: Data
    /// The time that an undo returns to.
    let undoSince: String?

    enum CodingKeys: String, CodingKey { case encodedMutation = "mutation", undoSince }

    static let path = ["propose"]
    static let impact = AdminImpact.needsConsent
    var auditFields: AuditFields? {
        guard let undoSince else { return AuditFields(.write, BackupsAuditAction.restoreSecretFromSnapshot) }
        return AuditFields(.write, BackupsAuditAction.undoChange, ["since": undoSince])
    }

    /// - Returns: The encoded outcome.
    func answer(on node: NodeContext) async throws -> SecretBytes {
        var mutation = try Mutation(decoding: [UInt8](encodedMutation).span.bytes, schema: node.store.schema)
        mutation.origin = nil
        // Unlike a secret's answer, that of a parameter does not name its resource.
        for id in mutation.command.parameterChange?.ids ?? [] {
            AuditRecordBuilder.current?.add {
                $0.add(.account, id.account.description)
                $0.add(.resource, id.arn(in: node.store.scope))
            }
        }
        try requireNotTakenOver(mutation, in: node.store)
        let outcome = try await node.member.stateHandle.submit(mutation)
        AuditRecordBuilder.current?.add {
            if case .failed = outcome { $0 = $0.with(.failed) } else { $0.add(outcome, of: mutation.command) }
        }
        return SecretBytes(copying: outcome.encode().span.bytes)
    }

    /// A name that is created here after a standby's takeover would conflict with the standby's.
    private func requireNotTakenOver(_ mutation: Mutation, in store: StateStore) throws {
        var items = (mutation.command.parameterChange?.ids ?? []).map { ItemSelector(.parameter, $0.resource) }
        if case .createSecret(let creation)? = mutation.command.value as? SecretCommand {
            items.append(
                ItemSelector(.secret, SecretKey(account: mutation.account, name: creation.secret.name).resource))
        }
        guard let standby = try store.standby(thatTookOver: items) else { return }
        throw CommandFailure("region \(standby) has taken over this name; restore it there")
    }
}
