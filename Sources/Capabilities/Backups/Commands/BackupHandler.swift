internal import AuditRecords
internal import CommandLine
internal import Crypto
internal import Keyring
internal import Node
internal import Operator
internal import ParameterStore
internal import Seals
internal import Secrets
internal import State
internal import Synchronization
internal import Telemetry

/// Handles the requests that `conclave operator snapshot` sends to a running node. Thread-safe.
struct BackupHandler: Sendable {
    typealias Answer = AdminHandler.Response

    let clusterMember: ClusterMember
    let snapshots: SharedSnapshots

    func answer(_ request: BackupRequest) async throws -> Answer {
        switch request {
        case .status:
            try await clusterMember.catchUp()
            let record = try snapshots.store.backups.record()
            var status = BackupStatus(record, lag: try await clusterMember.refreshView().backupLag)
            status.scheduleBeforeRestore = try snapshots.store.backups.scheduleBeforeRestore()
            if try snapshots.store.permissions().ship.hold == .copy { status.isCopy = true }
            if record.schedule != nil {
                do { try await snapshots.checkTakeover(record) } catch { status.nodeProblem = "\(error)" }
            }
            return Answer(json: status)
        case .schedule(let seconds, let count, let isContinuous):
            try await clusterMember.catchUp()
            let schedule = BackupSchedule(
                intervalSeconds: seconds, keptCount: count,
                isContinuous: try isContinuous ?? snapshots.store.backups.record().schedule?.isContinuous ?? true)
            try await propose(.setSchedule(seconds > 0 ? schedule : nil), at: WallClock.now)
            snapshots.vanishedSnapshot.withLock { $0 = nil }
            return Answer()
        case .drill:
            try await clusterMember.catchUp()
            let now = WallClock.now
            let drillReport: SharedSnapshots.TestRestoreResult
            let record = try snapshots.store.backups.record()
            do { drillReport = try await snapshots.testRestore(record) } catch {
                // Record the failure cluster-wide only if the snapshot cannot be restored, not if this node merely
                // cannot reach it.
                if !(error is CancellationError), record.saveProgress.lastSuccessAt != nil,
                    (try? await snapshots.check(record)) != nil
                {
                    do {
                        try await propose(.failed(.drill, on: clusterMember.node.id, error), at: now)
                    } catch let failure {
                        return Answer(error: "\(error); 'conclave status' may not show this failure: \(failure)")
                    }
                }
                return Answer(error: "\(error)")
            }
            try await propose(.succeeded(.drill), at: now)
            return Answer(json: drillReport)
        case .seals: return Answer(json: try snapshots.store.backups.rootSeals(of: snapshots.store.keyring))
        }
    }

    func answer(_ request: RestoreRequest) async throws -> Answer {
        switch request {
        case .propose(let encoded, _):
            var mutation = try Mutation(decoding: [UInt8](encoded).span.bytes, schema: snapshots.store.schema)
            mutation.origin = nil
            // Unlike a secret's answer, that of a parameter does not name its resource.
            for id in mutation.command.parameterChange?.ids ?? [] {
                AuditRecordBuilder.current?.add {
                    $0.add(.account, id.account.description)
                    $0.add(.resource, id.arn(in: snapshots.store.scope))
                }
            }
            try requireNotTakenOver(mutation)
            let outcome = try await clusterMember.stateHandle.submit(mutation)
            AuditRecordBuilder.current?.add {
                if case .failed = outcome { $0 = $0.with(.failed) } else { $0.add(outcome, of: mutation.command) }
            }
            return Answer(body: SecretBytes(copying: outcome.encode().span.bytes))
        }
    }

    /// A name that is created here after a standby's takeover would conflict with the standby's.
    private func requireNotTakenOver(_ mutation: Mutation) throws {
        var items = (mutation.command.parameterChange?.ids ?? []).map { ItemSelector(.parameter, $0.resource) }
        if case .createSecret(let creation)? = mutation.command.value as? SecretCommand {
            items.append(
                ItemSelector(.secret, SecretKey(account: mutation.account, name: creation.secret.name).resource))
        }
        guard let standby = try snapshots.store.standby(thatTookOver: items) else { return }
        throw CommandFailure("region \(standby) has taken over this name; restore it there")
    }

    private func propose(_ command: BackupCommand, at time: Timestamp) async throws {
        _ = try await clusterMember.stateHandle.propose(.backups(command), at: time)
    }
}
