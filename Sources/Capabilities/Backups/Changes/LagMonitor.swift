internal import Keyring
internal import Node
internal import State
internal import Synchronization
internal import Telemetry

/// Tells the other nodes how far a restore would reach. It runs apart from the ``LogShipper``, which a store may block.
/// For the same reason, it is this task that looks for jumps of the clock.
struct LagMonitor: LeaderTask {
    private static let pollInterval = Duration.milliseconds(250)

    let snapshots: SharedSnapshots

    private var node: Node { snapshots.member.node }

    func run(with state: StateHandle) async {
        defer { node.board.backupProgress = nil }
        var progress = snapshots.shippingStatus.lastReportedProgress.withLock { $0.take() } ?? BackupProgress()
        var schedule: SnapshotName?
        while !Task.isCancelled {
            node.board.commitTimes.checkClock()
            let status = snapshots.shippingStatus.current
            if schedule != nil, schedule != status.schedule { progress = BackupProgress() }
            schedule = status.schedule
            if schedule != nil {
                Self.update(&progress, from: status)
                await findFirstPendingChange(&progress)
            }
            node.board.backupProgress = schedule == nil ? nil : progress
            await state.sleep(Self.pollInterval)
        }
    }

    static func update(_ progress: inout BackupProgress, from status: ShippingStatus.State) {
        progress.failure = status.failure
        guard let chain = status.chain else { return }
        guard let base = status.newestBase else {
            return (progress.restorableIndex, progress.coveredIndex) = (nil, nil)
        }
        // After a gap, a restore reaches as far as it did before.
        let index =
            base.index >= chain.lowerBound
            ? max(base.index, chain.upperBound) : max(base.index, progress.restorableIndex ?? 0)
        if index < progress.restorableIndex ?? 0 || index > progress.coveredIndex ?? 0 {
            progress.coveredIndex = index
            progress.pendingSince = nil
        }
        progress.restorableIndex = index
    }

    private func findFirstPendingChange(_ progress: inout BackupProgress) async {
        let (keyring, schema) = (snapshots.store.keyring, snapshots.store.schema)
        let appliedIndex = node.applier.appliedIndex
        guard progress.pendingSince == nil else { return }
        guard let covered = progress.coveredIndex else { return progress.pendingSince = WallClock.milliseconds }
        guard covered < appliedIndex else { return }
        let entries = await node.committedEntries(covered + 1...appliedIndex, byteCountMax: 16 << 10)
        let bookkeeping = entries.prefix { $0.isBookkeeping(with: keyring, schema: schema) }
        progress.coveredIndex = bookkeeping.last?.index ?? covered
        guard entries.isEmpty || bookkeeping.count < entries.count else { return }
        let firstChange = entries.dropFirst(bookkeeping.count).first?.mutation(with: keyring, schema: schema)
        progress.pendingSince = min(firstChange?.timeToConfirm ?? WallClock.now, WallClock.now).millisecondsSince1970
    }
}

extension Applier.Entry {
    /// Whether the entry changes nothing that an operator would miss. Reads alone cause such entries, so the lag would
    /// never be zero if they counted.
    func isBookkeeping(with keyring: Keyring, schema: Schema) -> Bool {
        guard case .sealed = content else { return true }
        guard let command = mutation(with: keyring, schema: schema)?.command.value else { return false }
        return command is BackupCommand || Self.isCausedByReads(command, schema: schema)
    }

    func isCausedByReads(with keyring: Keyring, schema: Schema) -> Bool {
        mutation(with: keyring, schema: schema).map { Self.isCausedByReads($0.command.value, schema: schema) } ?? false
    }

    static func isCausedByReads(_ command: any StateCommand, schema: Schema) -> Bool {
        if case .changeIdentities(let change)? = command as? AccountCommand {
            // Only the last uses of keys and roles are not shared.
            return !change.rows.contains { ChangeIdentities.isShared($0.key) }
        }
        return command is AnchorTrailCommand || command.effects(in: schema).commit == .accessDates
    }
}
