package import Keyring
package import Raft
package import State

/// How often the cluster saves a snapshot of itself, and how many it keeps.
package struct BackupSchedule: Codable, Equatable, Sendable {
    package var intervalSeconds: UInt32
    package var keptCount: UInt32
    /// Whether the leader also ships every committed change.
    package var isContinuous: Bool

    package init(intervalSeconds: UInt32, keptCount: UInt32, isContinuous: Bool = true) {
        self.intervalSeconds = intervalSeconds
        self.keptCount = keptCount
        self.isContinuous = isContinuous
    }
}

/// The jobs that the cluster runs automatically while it has a schedule.
package enum BackupJob: UInt8, Sendable {
    /// Saves a snapshot, and reads it back.
    case save = 1
    /// Restores the newest snapshot as a test. Metrics, audit actions and JSON members call this a proof.
    case drill = 2
}

/// A command that changes the ``BackupRecord``. Times come from the mutation's `at`.
package enum BackupCommand: Equatable, Sendable {
    /// Sets the schedule; nil turns it off.
    case setSchedule(BackupSchedule?)
    case succeeded(BackupJob)
    /// Records a failure, with its reason as a sentence.
    case failed(BackupJob, String)
    /// Registers the root key as wrapped by this node's seal. Snapshots include it, so that any node's seal can open
    /// them.
    case registerSeal(NodeID, RootSeal)
    /// Continues the schedule under new file names, because the store has changes that this cluster lacks.
    case startSeries
    /// Changes nothing. Makes the leader ship the entries that only reads have caused, which it otherwise holds back.
    case flush
    /// Stores the ``ForeignWriter``.
    case recordForeignWriter(seriesStart: Timestamp)

    static func failed(_ job: BackupJob, on node: NodeID, _ error: any Error) -> Self {
        .failed(
            job,
            String(decoding: "node \(node): \(error)".utf8.prefix(StateLimits.backupFailureBytesMax - 8), as: UTF8.self)
        )
    }
}

/// The replicated backup state, which lets a new leader continue where the previous one stopped.
package struct BackupRecord: Equatable, Sendable {
    /// The status of one kind of ``BackupJob``.
    package struct Progress: Equatable, Sendable {
        package struct Failure: Equatable, Sendable {
            package var at: Timestamp
            package var reason: String
        }

        /// The start time of the last successful run.
        package var lastSuccessAt: Timestamp?
        /// The failure of the last attempt; nil if it succeeded.
        package var failure: Failure?
    }

    package struct NodeSeal: Equatable, Sendable {
        package var node: NodeID
        package var seal: RootSeal

        package init(node: NodeID, seal: RootSeal) {
            self.node = node
            self.seal = seal
        }
    }

    package var schedule: BackupSchedule?
    /// When the current or most recent schedule started. It is part of that schedule's snapshot names.
    package var scheduledAt: Timestamp?
    /// The status of ``BackupJob/save``. Its `lastSuccessAt` is part of the newest snapshot's name.
    package var saveProgress = Progress()
    package var drillProgress = Progress()
    /// Sorted by ascending node ID.
    package var seals: [NodeSeal] = []

    package init() {}

    package mutating func apply(by command: BackupCommand, at time: Timestamp) {
        switch command {
        case .setSchedule(let schedule):
            if self.schedule == nil, schedule != nil { startSeries(at: time) }
            self.schedule = schedule
            // Clear failures to retry immediately: an operator who sets the schedule again has fixed the cause and is
            // waiting.
            saveProgress.failure = nil
            drillProgress.failure = nil
        case .startSeries:
            // File names have the start in seconds.
            startSeries(at: max(time, scheduledAt?.adding(milliseconds: 1_000) ?? time))
        case .flush, .recordForeignWriter: break
        case .succeeded(let work): self[work] = Progress(lastSuccessAt: time)
        case .failed(let work, let reason): self[work].failure = .init(at: time, reason: reason)
        case .registerSeal(let node, let seal):
            seals.removeAll { $0.node == node }
            seals.insert(NodeSeal(node: node, seal: seal), at: seals.firstIndex { $0.node > node } ?? seals.endIndex)
        }
    }

    /// Files are named after their schedule's start, so those of earlier schedules are kept but no longer counted.
    private mutating func startSeries(at time: Timestamp) {
        scheduledAt = time
        saveProgress = Progress()
        drillProgress = Progress()
    }

    package subscript(job: BackupJob) -> Progress {
        get {
            switch job {
            case .save: saveProgress
            case .drill: drillProgress
            }
        }
        set {
            switch job {
            case .save: saveProgress = newValue
            case .drill: drillProgress = newValue
            }
        }
    }
}
