internal import Keyring
package import Logging
internal import NIOCore
internal import NIOPosix
package import Raft
package import State
internal import WriteAheadLog

/// Makes one node, which does not run, the whole cluster: after a restore, and after the loss of a majority.
///
/// It is one write of the node's log, so it happens as a whole or not at all: a new term that the node leads, a membership of this node alone,
/// and the ``StateStore/ClusterCommand/refound(by:)`` that removes all other nodes from the registry, for ever. Everything else in the log counts
/// as committed from then on, as nobody is left to say otherwise. Other nodes join as they join any cluster.
package struct Refounding: Sendable {
    private let settings: NodeSettings
    private let store: StateStore
    private let logger: Logger
    private let fatal: @Sendable (String) -> Void

    /// - Parameters:
    ///   - settings: Those of the node, whose data directory is locked.
    ///   - store: Its state.
    ///   - fatal: Called once, with a sentence, when a disk can no longer be written: the process must end.
    package init(_ settings: NodeSettings, store: StateStore, logger: Logger, fatal: @escaping @Sendable (String) -> Void) {
        self.fatal = fatal
        self.settings = settings
        self.store = store
        self.logger = logger
    }

    // MARK: After a restore

    /// Begins the log of a new node, in an empty directory, behind the last entry of a state that was installed from a backup.
    ///
    /// - Parameter node: The registry gives it the next id, which is that of the settings.
    /// - Parameter commands: Follow in the same write.
    package func begin(as node: NewNode, at time: Timestamp, then commands: [any StateCommand] = []) async throws {
        try writeBeginning(node, at: time, then: commands)
        try await settle()
    }

    private func writeBeginning(_ node: NewNode, at time: Timestamp, then commands: [any StateCommand]) throws {
        let (log, recovered) = try OpenedLog.open(settings)
        guard recovered.lastIndex == .zero else { throw NodeProblem(description: "'\(settings.logDirectory)' holds a log already; give an empty directory") }
        let position = try store.committedPosition()
        let last = EntryID(term: Term(position.term), index: LogIndex(position.index))
        // A salvaged state has no membership.
        let known =
            try store.committedMembership().flatMap { Membership(encoded: $0.encoded) }
            ?? Membership(voters: [settings.id], generation: 0, featureLevel: try store.level().rawValue)
        let alone = alone(after: known)
        let image = SnapshotMeta(image: SnapshotImage(last: last, fingerprint: 0), membership: alone, membershipIndex: last.index, byteCount: 0)
        try write(to: log, behind: last, term: last.term.next, alone, founder: .newcomer(node), at: time, then: commands, reset: image)
    }

    // MARK: After the loss of a majority

    /// What a survivor's log and state hold.
    package struct Survey: Sendable {
        /// The survivor with the highest term here, and the highest index in that term, knows most.
        package var last: EntryID
        /// What certainly was committed.
        package var commit: LogIndex
        package var membership: Membership
        /// Entries that the node had acknowledged may be missing at the end.
        package var isDamaged: Bool

        fileprivate init(_ state: RecoveredState) {
            last = EntryID(term: state.termRuns.last?.term ?? state.compactedThrough.term, index: state.lastIndex)
            commit = state.commit
            membership = state.memberships.last?.membership ?? .none
            isDamaged = state.isDamaged
        }
    }

    /// Changes nothing that a start of the node would not.
    package func survey() throws -> Survey { Survey(try OpenedLog(settings, store: store, logger: logger).state) }

    /// Makes this survivor the only member.
    ///
    /// - Parameter commands: Follow in the same write.
    package func takeOver(at time: Timestamp, then commands: [any StateCommand] = []) async throws {
        try writeEnd(at: time, then: commands)
        try await settle()
    }

    private func writeEnd(at time: Timestamp, then commands: [any StateCommand]) throws {
        let opened = try OpenedLog(settings, store: store, logger: logger)
        let survey = Survey(opened.state)
        // The running node puts it into the log.
        var file = try RecoveryFile.read(for: settings)
        let recovery = MajorityRecovery(
            time: time, survivor: settings.id, timeline: try store.timeline().id, lastEntry: survey.last, commit: survey.commit)
        file.recoveries = (file.recoveries + [recovery]).suffix(FormerMembersRow.countMax)
        // A node that another recovery gave up is its own majority from now on, and so becomes superseded.
        file.dismissal?.hasMajority = true
        try file.write(for: settings)
        try write(
            to: opened.take(), behind: survey.last, term: opened.state.hardState.term.next,
            alone(after: survey.membership), founder: .survivor(settings.id), at: time, then: commands,
            forkingAt: survey.commit, endsRecovery: survey.isDamaged)
    }

    // MARK: Both

    /// The new cluster has at least the level at which it serves. As in any upgrade, the newest level begins when the node runs, unless the
    /// operator holds it.
    private func alone(after known: Membership) -> Membership {
        Membership(
            voters: [settings.id], generation: known.generation + 1, featureLevel: max(known.featureLevel, FeatureLevel.oldestServed.rawValue))
    }

    private func write(
        to log: WriteAheadLog<PosixLogDirectory>, behind last: EntryID, term: Term, _ alone: Membership, founder: Founder, at time: Timestamp,
        then laterCommands: [any StateCommand], reset: SnapshotMeta? = nil, forkingAt commit: LogIndex? = nil, endsRecovery: Bool = false
    ) throws {
        let level = FeatureLevel(rawValue: alone.featureLevel)
        var commands: [any StateCommand] = [ClusterCommand.refound(by: founder)] + laterCommands
        if let commit { commands.insert(TimelineCommand.forkAfterRecovery(commitIndex: commit.raw), at: 0) }
        // The log may retire the keys that the state is still at.
        let keyring = store.keyring.copy()
        keyring.activate(term: keyring.terms.upperBound)
        var id = EntryID(term: term, index: last.index.next)
        var entries = [Entry(id: id, body: .membership(alone))]
        for command in commands {
            var mutation = Mutation(account: .nobody, at: time, keyTerm: store.keyring.currentTerm, level: level, command: .init(command))
            // It goes on record as soon as the node runs with a trail.
            mutation.origin = MutationOrigin(node: settings.id, trailLength: 0, callRecord: nil)
            id = EntryID(term: term, index: id.index.next)
            entries.append(Entry(id: id, body: .command(Raft.Command(keyring.sealLogEntry(mutation.encode().span.bytes), featureLevel: alone.featureLevel))))
        }
        try log.append([
            LogWrite(
                sequence: WriteSequence(1), hardState: HardState(term: term, vote: settings.id), reset: reset, truncateFrom: nil, entries: entries,
                commit: id.index, endsRecovery: endsRecovery)
        ])
        _ = try log.sync()
    }

    /// Runs the node without links until it has applied its log: whoever starts it finds the registry in order.
    ///
    /// After whoever wrote the log has let go of it: a log has one owner.
    private func settle() async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let node = try await Node.start(settings, store: store, eventLoop: group.next(), logger: logger, fatal: fatal)
        try await node.handle.catchUp()
        let active = try store.nodes().filter { $0.state == .active }.map(\.id)
        await node.close()
        try await group.shutdownGracefully()
        guard active == [settings.id] else { throw NodeProblem(description: "the registry of nodes names \(active) instead of node \(settings.id) alone") }
    }
}
