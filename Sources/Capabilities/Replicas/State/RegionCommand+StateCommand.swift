package import AuditRecords
package import ByteCodec
package import Crypto
package import LMDB
internal import Secrets
package import State

extension RegionCommand: StateCommand {
    package static let tags = [20]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.regionCommand() }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(self)
    }

    package func effects(in schema: Schema) -> CommandEffects {
        switch self {
        case .accounts(let command): command.effects
        case .deliver(_, _, let copies):
            CommandEffects(
                resource: nil, otherResources: copies.map(\.resource),
                permissions: copies.allSatisfy(\.isReadNotification) ? .unchanged : .resourcePolicy,
                commit: .batched)
        case .restoreReplaced: effects(changing: .resourcePolicy)
        case .rejoinEndingSessions:
            CommandEffects(resource: nil, otherResources: [], permissions: .accountRevision, commit: .beforeResponse)
        // Policies can depend on the primary's region.
        case .promote, .takeOver: effects(changing: .resourceAttributes)
        case .settleDeliveries(_, let settlements):
            effects(changing: settlements.contains { $0.result == .takenOver } ? .resourceAttributes : .unchanged)
        case .createToken, .pair, .setPaused, .setEndpoints, .setMembers, .setLevel, .removeRegion, .beginPromotion,
            .createSecret,
            .addReplicas, .removeReplicas, .rejoin,
            .rejoinAsPlanned, .beginSession, .setHistoryID, .settleAccounts:
            effects(changing: .unchanged)
        }
    }

    private func effects(changing permissionChange: CommandEffects.PermissionChange) -> CommandEffects {
        CommandEffects(
            resource: targetSecretName?.rawValue, otherResources: [], permissions: permissionChange, commit: .batched)
    }

    /// The secret in the mutation's account that the command changes, if any.
    private var targetSecretName: SecretName? {
        switch self {
        case .createSecret(let command, _): command.secret.name
        case .addReplicas(let targetSecretName, _), .removeReplicas(let targetSecretName, _),
            .promote(let targetSecretName), .takeOver(let targetSecretName),
            .restoreReplaced(let targetSecretName):
            targetSecretName.name
        case .createToken, .pair, .setPaused, .setEndpoints, .setMembers, .setLevel, .removeRegion, .beginPromotion,
            .rejoin,
            .rejoinAsPlanned, .rejoinEndingSessions,
            .beginSession, .setHistoryID, .deliver, .settleDeliveries, .settleAccounts, .accounts:
            nil
        }
    }

    package var lowDiskExemption: Revocation? {
        switch self {
        case .removeRegion: .credential
        case .removeReplicas: .policy
        case .accounts(let command): command.lowDiskExemption
        case .deliver(_, _, let copies): copies.allSatisfy({ $0.canRevokeAccess }) ? .fromPairedCluster : nil
        case .beginSession, .setHistoryID, .setMembers, .settleDeliveries, .settleAccounts,
            .setLevel:
            .pairedLink
        case .createToken, .pair, .setPaused, .setEndpoints, .beginPromotion, .createSecret, .addReplicas, .promote,
            .takeOver, .rejoin, .rejoinAsPlanned, .rejoinEndingSessions,
            .restoreReplaced:
            nil
        }
    }

    package var requiresConfirmedTime: Bool { true }

    package func wrappedKeys(of account: AccountID) -> [WrappedKey] {
        switch self {
        case .createSecret(let command, _): WrappedKey.dataKey(of: command.version?.value)
        case .deliver(_, _, let copies): copies.flatMap(\.wrappedKeys)
        case .accounts(let command): command.wrappedKeys
        case .createToken, .pair, .setPaused, .setEndpoints, .setMembers, .setLevel, .removeRegion, .beginPromotion,
            .addReplicas,
            .removeReplicas, .promote, .takeOver,
            .rejoin, .rejoinAsPlanned, .restoreReplaced, .beginSession, .setHistoryID, .settleDeliveries,
            .settleAccounts, .rejoinEndingSessions:
            []
        }
    }

    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) throws -> Digest? {
        try transition.accessFingerprint(ofSecret: targetSecretName, in: txn)
    }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
    }

    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {
        let scope = transition.store.scope
        let account = transition.mutation.account
        switch self {
        case .pair(let region, _, _):
            transition.recordSystemEvent(ReplicasAuditAction.regionPaired, ["region": region.name])
        case .takeOver(let secret):
            transition.auditSecretEvent(ReplicasAuditAction.replicaTakenOver, on: scope.arn(account: account, secret))
        case .deliver(let region, _, let copies):
            guard case .deliveries(let results)? = outcome.regionAnswer else { break }
            for (copy, result) in zip(copies, results) where copy.isAudited(with: result) {
                transition.recordDeliveryEvent(
                    .replicationReceived, on: scope.arn(account: copy.account, copy.secret), region: region, result)
            }
        case .accounts(let command): command.recordSystemEvents(of: outcome, in: &transition)
        case .createToken, .setPaused, .setEndpoints, .setMembers, .setLevel, .removeRegion, .beginPromotion,
            .createSecret, .addReplicas,
            .removeReplicas,
            .promote, .rejoin, .rejoinEndingSessions,
            .rejoinAsPlanned, .restoreReplaced, .beginSession, .setHistoryID, .settleDeliveries, .settleAccounts:
            break
        }
    }

    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {
        guard let answer = outcome.secretAnswer else { return }
        let version: NewVersion? = if case .createSecret(let command, _) = self { command.version } else { nil }
        fields.add(answer, writing: version)
    }
}

extension Transition {
    /// Records the result of a delivery in the audit trail.
    mutating func recordDeliveryEvent(
        _ action: ReplicasAuditAction, on secret: SecretARN, region: String, _ result: DeliveryResult
    ) {
        auditSecretEvent(action, on: secret, ["region": region], error: result == .done ? nil : "\(result)")
    }
}

extension DeliveryResult {
    /// False for the failures that a rule retries indefinitely. The sender audits those once.
    package var isAuditedByReceiver: Bool { ![.nameTaken, .noAccount, .keyNotFound, .tierFull].contains(self) }
}

extension SecretCopy {
    var resource: ResourceKey { SecretKey(account: account, name: secret.name).resource }

    /// Whether receiving the copy is recorded in the audit trail. A rule's failed replicas are retried indefinitely, so
    /// only the sender records their failure, and `apply` records their attributes only if they change.
    fileprivate func isAudited(with result: DeliveryResult) -> Bool {
        switch change {
        case .read, .attributesAndDeletion: false
        case .stored(let content): !content.isRuleReplica || result.isAuditedByReceiver
        default: true
        }
    }

    /// Whether the copy carries no values, and so at most changes a policy, tags or labels, or ends a replica. Such
    /// copies can revoke access, and are accepted even when disk space is low.
    package var canRevokeAccess: Bool {
        switch change {
        case .stored(let content): content.versions.allSatisfy { $0.value == nil }
        case .values: false
        default: !isReadNotification
        }
    }
}

extension SecretCopy<ReplicaValue> {
    /// The wrapped data keys of the copy's values.
    var wrappedKeys: [WrappedKey] {
        var keys: [WrappedKey] = []
        _ = mapValues { _, replica -> ReplicaValue? in
            keys += WrappedKey.dataKey(of: replica.value)
            return nil
        }
        return keys
    }
}
