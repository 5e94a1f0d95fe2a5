internal import ByteCodec
internal import LMDB
internal import ParameterStore
internal import Rotation
internal import Secrets
internal import State

/// The rules for the tables of this module and of those below it. Other capabilities have theirs in their
/// ``StateDescription``.
extension ComparisonRule {
    static let builtIn: [Self] =
        kernel + items + keysAndFunctions + regions
        + ReplicasState.recoveryRows.map { .exempt($0, because: "it tracks the sharing of accounts") }

    private static let kernel: [Self] = [
        .decoding("accounts") { key, _, store in
            RowSummary(
                type: "account",
                name: store.comparisons.rootARN(of: try store.comparisons.account(inKey: key, of: "accounts")))
        },
        .decoding("accessKeys") { _, row, store in
            store.comparisons.summary(of: try StoredAccessKey(decoding: row.span.bytes))
        },
        Self("identities") { key, row, store, _ in try store.comparisons.summary(ofIdentity: row, at: key) },
        Self("cluster", prefix: "cluster".utf8) { _, _, store, txn in
            try store.clusterRecord(in: txn).map {
                RowSummary(
                    type: "setting", name: "certificate authority", attributes: ["trust": Array($0.trustedPEM.utf8)])
            }
        },
        .setting("cluster account", ClusterAccountRow.self),
        .setting("audit trail", AuditSwitch.self),
        .exempt(Rekeying.self, because: "it only tracks the progress of a key rotation"),
        .exempt(SessionKeys.self, because: "a restore makes a new session key"),
        .exempt(RestorePause.self, because: "a restore sets it"),
        .exempt(RestorePauseEnd.self, because: "resuming sets it"),
        .exempt(RevertRecord.self, because: "a restore drops it"),
        .exempt(RecoveryRecord.self, because: "a restore drops it"),
        .exempt(FormerMembersRow.self, because: "a restore drops it"),
        .exempt(TimelineRow.self, because: "a restore starts a new timeline"),
        .exempt("nodes", because: "a restore removes all nodes"),
        .exempt("joinTokens", because: "a restore revokes unused tokens"),
        .exempt("audit", because: "it describes the trails of nodes that a restore removes"),
        .exempt("proposals", because: "it only recognizes retries"),
        .exempt("proposalOrder", because: "it is an index"),
        .exempt("meta", because: "it holds the position in the log"),
    ]

    private static let items: [Self] =
        [
            Self("secrets") { key, _, store, txn in
                guard let record = try store.secrets.record(row: key, in: txn) else { return nil }
                var summary = try store.comparisons.summary(of: record, withHistory: true, in: txn)
                summary.attributes["KMS key"] = record.kmsKeyID.map { Array($0.utf8) }
                summary.attributes["withheld values"] = record.areValuesWithheld ? [] : nil
                guard let rotation = try store.rotations.rotation(of: record.number, in: txn), rotation.settings != nil
                else {
                    return summary
                }
                if let time = rotation.lastRotatedAt { summary.attributes["last rotation", default: []].write(time) }
                if let time = rotation.settings?.ending?.requestedAt {
                    summary.attributes["request to end a login", default: []].write(time)
                }
                if rotation.run?.isTest != true, let pending = record.version(labelled: .pending) {
                    summary.set("running rotation", to: [pending.id.rawValue])
                }
                return summary
            },
            Self("parameters") { key, _, store, txn in
                guard var parameter = try store.parameters.summary(at: key, withHistory: true, in: txn) else {
                    return nil
                }
                parameter.summary.uniqueID = "\(parameter.number)"
                parameter.summary.attributes["KMS key"] = parameter.keyARN.map { Array($0.utf8) }
                return parameter.summary
            },
        ]
        + ["values", "versions", "policies", "rotations", "parameterVersions"].map {
            Self.exempt($0, because: "the summary of the secret or parameter covers it")
        }
        + ["listing", "deletions", "dated", "removals", "parameterCounts", "parameterPolicies", "parameterRemovals"].map
    {
        Self.exempt($0, because: "it is an index")
    }

    private static let keysAndFunctions: [Self] = [
        .decoding("keys") { key, row, store in try store.comparisons.summary(ofKMSRow: row, at: key) },
        .exempt("keyMaterial", because: "the summary of the key covers it"),
        .decoding("functions") { key, row, store in
            // A standby's copy cannot be called, so its policy admits nobody.
            guard try RegionalFunctionKey(copyRowKey: key) == nil else { return nil }
            return try store.functions.policy(
                inRow: row, of: try store.comparisons.account(inKey: key, of: "functions")
            ).map {
                RowSummary(type: "resource-policy", name: $0.arn, attributes: ["policy": $0.policy])
            }
        },
        .decoding("functions") { key, row, store in
            let copy = try RegionalFunctionKey(copyRowKey: key)
            let name =
                copy.map { "\($0.key.name) from \($0.region)" }
                ?? String(decoding: key.dropFirst(MemoryLayout<UInt64>.size), as: UTF8.self)
            var summary = RowSummary(type: "function", name: name, attributes: ["code or settings": row])
            summary.owner = store.comparisons.rootARN(
                of: try copy?.key.account ?? store.comparisons.account(inKey: key, of: "functions"))
            return summary
        },
        .exempt("code", because: "the summary of the function covers it"),
        .exempt("invocations", because: "it is a queue"),
        .exempt("alarms", because: "it is an index"),
    ]

    private static let regions: [Self] = [
        .exempt(FailoverClients.self, because: "it only lists past calls"),
        .exempt(StandInRecord.self, because: "it changes only with the pairing, its rules or its roles"),
        .decoding(ReplicationRow.self) { _, row, store in
            var summary = RowSummary(type: "replicas-of", name: row.resource.arn(in: store.scope))
            summary.set("regions", to: row.replication.requestedReplicas.map { "\($0.region) \($0.kmsKeyID ?? "")" })
            return summary.attributes.isEmpty ? nil : summary
        },
        .exempt(DeliveryRow.self, because: "it is a queue"),
        .decoding(RegionRecord.self) { _, record, _ in
            var summary = RowSummary(type: "region", name: record.region.name, uniqueID: record.region.clusterID)
            summary.set("certificate authority", to: [record.region.caPEM])
            summary.set("removed nodes", to: ["\(record.members.lastRemovalAt.millisecondsSince1970)"])
            summary.set("takeover", to: ["\(record.lastPromotion?.epoch ?? 0)"])
            return summary
        },
        .decoding("regions", prefix: StandbyRecord.all(.outgoing).bytes) { _, row, _ in
            let record = try StandbyRecord(decoding: row.span.bytes)
            var summary = RowSummary(type: "standby", name: record.region)
            summary.attributes["rules", default: []].write(list: record.rules)
            return summary
        },
        .decoding(AccountLink.self) { _, link, _ in
            let arn = link.linkedARN.description
            var summary = RowSummary(type: "replication-with", name: arn, uniqueID: arn)
            if case .primary(let association) = link { summary.set("role", to: [association.role ?? ""]) }
            return summary
        },
        .decoding("regions", prefix: ReplacedSecret.unindexed.bytes, summarizeReplacedSecret),
        .decoding("regions", prefix: ReplacedSecret.indexed.bytes, summarizeReplacedSecret),
        .decoding(ReplacedParameter.self) { _, replaced, store in
            RowSummary(type: "replaced-parameter", name: replaced.parameter.id.arn(in: store.scope))
        },
        .decoding(AccountSyncState.self) { key, state, store in
            let account = try store.comparisons.account(inKey: Array(key.suffix), of: "regions")
            return RowSummary(type: "shared-account", name: "\(account)", attributes: ["state": state.encoded])
        },
        .setting("home of the accounts", StoredHome.self),
        .setting("switch-over", SwitchOver.self),
        .exempt(RegionTokenRecord.self, because: "a restore deletes pairing tokens"),
        .exempt(StagedIdentity.self, because: "staged rows have no effect"),
        .exempt(StoredPendingAccount.self, because: "it is a queue"),
        .exempt(RegionLevel.self, because: "a region reports its level in each greeting"),
        .exempt(
            "regions", prefix: StandbyRecord.all(.incoming).bytes,
            because: "a primary announces its rules in each session"),
        .exempt(ReplacedSecretIndexEntry.self, because: "it is the index of replaced secrets"),
        // Also covers the rows of the module `Standby` that share this prefix.
        .exempt(KeyReport.self, because: "regions compare their KMS keys in each session"),
        .exempt(IncomingSwitchOver.self, because: "a region announces its switch-over in each session"),
        .exempt(StoredFacts.self, because: "regions report their readiness every minute"),
        .exempt(TakeoverCheck.self, because: "a primary checks for a takeover at each start"),
        .exempt(RegionSuccession.self, because: "a region reports its timeline in each greeting"),
        .exempt(ResumeHold.self, because: "it tracks the progress of a resume"),
        .exempt(RecoveryMark.self, because: "it tracks the progress of a resume"),
        .exempt(StoredRevocation.self, because: "the summaries of identities cover revoked keys"),
        .exempt(ComparisonRecord.self, because: "regions are compared in each session"),
    ]

    @Sendable private static func summarizeReplacedSecret(_: [UInt8], _ row: [UInt8], _ store: StateStore) throws
        -> RowSummary?
    {
        let record = try ReplacedSecret(decoding: row.span.bytes).record
        return RowSummary(type: "replaced-secret", name: store.secrets.arn(of: record).description)
    }
}
