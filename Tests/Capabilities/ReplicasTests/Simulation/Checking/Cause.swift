@testable import ParameterStore
@testable import Replicas
@testable import Secrets
@testable import Standby
@testable import State

/// The part that a log entry plays in the protocol.
struct Cause {
    enum Kind: String, CaseIterable {
        case write, delivery, handover, promotion, detachment, rejoin, recovery, succession, other
    }

    var kind = Kind.other
    /// The session in which another region has delivered the entry.
    var session: UInt64?
    /// The region for which the entry begins a session, stores a history ID, settles deliveries or accepts a successor.
    var region: String?
    /// The numbers of the items that the entry settles as delivered.
    var deliveredNumbers: [UInt64] = []

    /// The history ID that `region` has reported.
    var historyID: UInt64?
    var beginsHandover = false
    /// The region whose verdict makes this cluster step down.
    var rejectingRegion: String?
    /// The parameters of which the entry delivers only the tags.
    var blockedNames: [String] = []
    var isRootKeyChange = false
    var isRepair = false
    var recordsRevert = false
    var acceptedTimeline: TimelineID?

    init(_ command: Command) {
        switch command.value {
        case is SecretCommand, is ParameterCommand: kind = .write
        case let command as AccountCommand:
            // Each region's operator may change root keys.
            if case .putAccessKey = command { isRootKeyChange = true }
            if case .changeIdentities = command { kind = .write }
        case let command as RegionCommand:
            switch command {
            case .createSecret, .addReplicas, .removeReplicas: kind = .write
            case .beginPromotion, .takeOver: kind = .promotion
            case .promote: kind = .detachment
            case .accounts(.takePart): kind = .recovery
            case .rejoinAsPlanned, .rejoinEndingSessions: kind = .rejoin
            case .settleDeliveries(let name, let settlements):
                region = name
                deliveredNumbers = settlements.filter { $0.result == .done }.map(\.resourceNumber)
            case .setHistoryID(let name, let id): (region, historyID) = (name, id)
            case .beginSession(let name): region = name
            case .deliver(_, let number, _), .accounts(.storePart(_, _, let number)),
                .accounts(.announceHome(_, let number)), .accounts(.mergeRevocations(_, _, let number)),
                .accounts(.removeRootKey(_, _, let number)), .accounts(.finishRejoin(_, let number)),
                .accounts(.raiseEpoch(_, _, let number)):
                (kind, session) = (.delivery, number)
            default: break
            }
        case let command as ParameterReplicaCommand:
            switch command {
            case .deliver(_, let number, let copies):
                (kind, session) = (.delivery, number)
                for copy in copies { if case .blocked = copy.change { blockedNames.append(copy.id.name.path) } }
            case .takeOver: kind = .promotion
            case .detach: kind = .detachment
            default: break
            }
        case let command as SwitchOverCommand:
            if case .beginHandover = command { beginsHandover = true }
            if case .takeOver(_, let number, _) = command { (kind, session) = (.handover, number) }
        case let command as TimelineCommand:
            switch command {
            case .recordRevert, .recovery(.recordLoss): recordsRevert = true
            default: break
            }
        case let command as ComparisonCommand: if case .repair = command { isRepair = true }
        case let command as ResumeCommand: if case .recover = command { kind = .recovery }
        case let command as SuccessionCommand:
            if case .recordVerdict(let name, let verdict, _) = command, verdict == .refused || verdict == .superseded {
                rejectingRegion = name
            }
            guard case .acceptSuccessor(let name, let timeline, _, _, _) = command else { break }
            (kind, region, acceptedTimeline) = (.succession, name, timeline?.id)
        case let command as StandbyCommand:
            if case .storeIncomingRules(_, let number, _) = command { (kind, session) = (.delivery, number) }
        default: break
        }
    }
}
