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

    package var level: FeatureLevel {
        switch self {
        case .createToken, .pair, .setPaused, .setEndpoints, .setMembers, .remove, .beginPromotion, .accounts,
            .removeReplicas, .promote, .takeOver,
            .rejoin, .beginSession, .changeHistory:
            .v0_5
        case .createSecret(let command, let request):
            request.requester == nil ? max(command.version?.level ?? .v0_1, .v0_5) : .v0_9
        case .addReplicas(_, let request): request.requester == nil ? .v0_5 : .v0_9
        case .deliver(_, _, let copies): copies.map { $0.hasExpiryOrAuthor ? .v0_9 : $0.level }.max() ?? .v0_5
        case .settle(_, let settlements): settlements.contains(where: \.result.isOverwriteRefusal) ? .v0_9 : .v0_5
        case .rejoinAsPlanned, .restoreReplaced, .settleAccounts, .setLevel: .v0_9
        }
    }

    package func effects(in schema: Schema) -> CommandEffects {
        switch self {
        // Commit before answering, because access key lookups do not wait for a commit.
        case .accounts(.store): CommandEffects(resource: nil, others: [], rights: .ofAccount, commit: .beforeAnswer)
        case .deliver(_, _, let copies):
            CommandEffects(
                resource: nil, others: copies.map(\.resource),
                rights: copies.allSatisfy(\.isReadNotification) ? .unchanged : .resourcePolicy,
                commit: .whenDue)
        case .restoreReplaced: effects(changing: .resourcePolicy)
        // Policies can depend on the primary's region.
        case .promote, .takeOver: effects(changing: .ofResource)
        case .settle(_, let settlements):
            effects(changing: settlements.contains { $0.result == .takenOver } ? .ofResource : .unchanged)
        case .createToken, .pair, .setPaused, .setEndpoints, .setMembers, .setLevel, .remove, .beginPromotion,
            .accounts(.share),
            .accounts(.follow), .accounts(.replace), .accounts(.leave), .accounts(.announce), .createSecret,
            .addReplicas, .removeReplicas, .rejoin,
            .rejoinAsPlanned, .beginSession, .changeHistory, .settleAccounts:
            effects(changing: .unchanged)
        }
    }

    private func effects(changing rights: CommandEffects.PermissionChange) -> CommandEffects {
        CommandEffects(resource: secret?.rawValue, others: [], rights: rights, commit: .whenDue)
    }

    /// The secret in the mutation's account that the command changes, if any.
    private var secret: SecretName? {
        switch self {
        case .createSecret(let command, _): command.secret.name
        case .addReplicas(let secret, _), .removeReplicas(let secret, _), .promote(let secret), .takeOver(let secret),
            .restoreReplaced(let secret):
            secret.name
        case .createToken, .pair, .setPaused, .setEndpoints, .setMembers, .setLevel, .remove, .beginPromotion, .rejoin,
            .rejoinAsPlanned,
            .beginSession, .changeHistory, .deliver, .settle, .settleAccounts, .accounts:
            nil
        }
    }

    package var revocation: Revocation? {
        switch self {
        case .remove: .credential
        case .removeReplicas: .policy
        case .accounts(.store): .fromPairedCluster
        case .deliver(_, _, let copies): copies.allSatisfy({ $0.canRevoke }) ? .fromPairedCluster : nil
        case .beginSession, .changeHistory, .setMembers, .settle, .settleAccounts, .accounts(.announce), .setLevel:
            .pairedLink
        case .createToken, .pair, .setPaused, .setEndpoints, .beginPromotion, .accounts(.share), .accounts(.follow),
            .accounts(.replace),
            .accounts(.leave), .createSecret, .addReplicas, .promote, .takeOver, .rejoin, .rejoinAsPlanned,
            .restoreReplaced:
            nil
        }
    }

    package var requiresConfirmedTime: Bool { true }

    package func wrappedKeys(of account: AccountID) -> [WrappedKey] {
        switch self {
        case .createSecret(let command, _): WrappedKey.dataKey(of: command.version?.value)
        case .deliver(_, _, let copies): copies.flatMap(\.wrappedKeys)
        case .accounts(.store(let part, _, _)):
            WrappedKey.all(part.rootKeys.map(\.wrappedSecret) + part.rows.flatMap(\.wrappedSecrets), in: .regions)
        case .createToken, .pair, .setPaused, .setEndpoints, .setMembers, .setLevel, .remove, .beginPromotion,
            .accounts(.share),
            .accounts(.follow), .accounts(.replace), .accounts(.leave), .accounts(.announce), .addReplicas,
            .removeReplicas, .promote, .takeOver,
            .rejoin, .rejoinAsPlanned, .restoreReplaced, .beginSession, .changeHistory, .settle, .settleAccounts:
            []
        }
    }

    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) throws -> Digest? {
        try transition.protection(ofSecret: secret, in: txn)
    }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
    }

    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {
        let scope = transition.store.scope
        let account = transition.mutation.account
        switch self {
        case .pair(let region, _, _): transition.recordSystemEvent("RegionPaired", ["region": region.name])
        case .takeOver(let secret): transition.note("ReplicaTakenOver", on: scope.arn(account: account, secret))
        case .deliver(let region, _, let copies):
            guard case .deliveries(let results)? = outcome.regionAnswer else { break }
            for (copy, result) in zip(copies, results) where !copy.isReadNotification {
                transition.note(
                    "ReplicationReceived", on: scope.arn(account: copy.account, copy.secret), region: region, result)
            }
        case .accounts(.store(let part, let region, _)):
            if part.isLast, outcome == .deliveries([.done]) {
                transition.recordSystemEvent("AccountReceived", ["account": account.description, "region": region])
            }
        case .createToken, .setPaused, .setEndpoints, .setMembers, .setLevel, .remove, .beginPromotion,
            .accounts(.share), .accounts(.follow),
            .accounts(.replace), .accounts(.leave), .accounts(.announce), .createSecret, .addReplicas, .removeReplicas,
            .promote, .rejoin,
            .rejoinAsPlanned, .restoreReplaced, .beginSession, .changeHistory, .settle, .settleAccounts:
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
    mutating func note(_ action: String, on secret: SecretARN, region: String, _ result: DeliveryResult) {
        note(action, on: secret, ["region": region], error: result == .done ? nil : "\(result)")
    }
}

extension SecretCopy {
    var resource: ResourceKey { SecretKey(account: account, name: secret.name).resource }

    /// Whether the copy carries no values, and so at most changes a policy, tags or labels, or ends a replica. Such
    /// copies can revoke access, and are accepted even when disk space is low.
    package var canRevoke: Bool {
        switch change {
        case .stored(let content): content.versions.allSatisfy { $0.value == nil }
        case .values: false
        default: !isReadNotification
        }
    }
}

extension SecretCopy<ReplicaValue> {
    var hasExpiryOrAuthor: Bool {
        switch change {
        case .stored(let content): content.versions.contains { $0.value?.expiry != nil || $0.author != nil }
        case .values(let versions): versions.contains { $0.value?.expiry != nil || $0.author != nil }
        case .removed, .detached, .wanted, .read, .protection: false
        }
    }

    /// The wrapped data keys of the copy's values.
    var wrappedKeys: [WrappedKey] {
        var found: [WrappedKey] = []
        _ = mapValues { _, replica -> ReplicaValue? in
            found += WrappedKey.dataKey(of: replica.value)
            return nil
        }
        return found
    }
}
