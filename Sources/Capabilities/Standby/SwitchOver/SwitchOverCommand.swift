package import ByteCodec
package import LMDB
internal import ParameterStore
package import Replicas
internal import Secrets
package import State

/// The steps of a ``SwitchOver``. They ignore the mutation's account.
package enum SwitchOverCommand: Equatable, Sendable {
    // MARK: In the source

    case begin(target: String)
    /// Stores the target's answer, unless the phase in which it was requested is over.
    case storeReport(id: UInt64, phase: SwitchOver.Phase, SwitchOver.TargetReport)
    case fence(id: UInt64)
    /// Gives up the home of the accounts, and ends the time in which the switch-over can be aborted.
    case beginHandover(id: UInt64)
    /// Turns primaries into replicas of the target. Skips any of which the target lacks a change.
    case demote(id: UInt64, [LocalResource])
    case complete(id: UInt64, refusedCount: UInt64)
    case abort(id: UInt64)

    // MARK: In the target

    /// Stores or deletes the ``IncomingSwitchOver``.
    case setIncoming(Bool, source: String, session: UInt64)
    /// The answer is ``RegionAnswer/deliveries(_:)``: for each resource `done` if this region is now its primary, and
    /// otherwise `detached`.
    case takeOver(source: String, session: UInt64, Handover)

    // MARK: In either region

    /// Ends a switch-over in any phase, because an operator takes over from the other region.
    case endForPromotion(from: String)
}

/// The roles that the source has durably given up.
package struct Handover: Equatable, Sendable {
    var epoch: UInt32
    /// The history in which the target had confirmed everything.
    var historyID: UInt64
    var movesHome: Bool
    var resources: [ReplicatedResource]
}

extension Command {
    package static func switchOver(_ command: SwitchOverCommand) -> Command { Command(command) }
}

/// Encoded as `40 | case | members`.
extension SwitchOverCommand: StandbyStateCommand {
    /// Numbers are never reused.
    private enum Case: UInt8 {
        case begin = 1
        case storeReport = 2
        case fence = 3
        case beginHandover = 4
        case demote = 5
        case complete = 6
        case abort = 7
        case setIncoming = 8
        case takeOver = 9
        case endForPromotion = 10
    }

    package static let tags = [40]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        let kind: Case = try reader.enumCase()
        self =
            switch kind {
            case .begin: .begin(target: try reader.regionName())
            case .storeReport:
                .storeReport(id: try reader.number(), phase: try reader.enumCase(), try reader.read())
            case .fence: .fence(id: try reader.number())
            case .beginHandover: .beginHandover(id: try reader.number())
            case .demote:
                .demote(
                    id: try reader.number(),
                    try reader.list(max: StateLimits.deliveriesPerBatchMax) { reader throws(DecodingFailure) in
                        LocalResource(number: try reader.number(), id: try reader.resource(of: try reader.enumCase()))
                    })
            case .complete: .complete(id: try reader.number(), refusedCount: try reader.number())
            case .abort: .abort(id: try reader.number())
            case .setIncoming:
                .setIncoming(try reader.flag(), source: try reader.regionName(), session: try reader.number())
            case .takeOver:
                .takeOver(source: try reader.regionName(), session: try reader.number(), try reader.handover())
            case .endForPromotion: .endForPromotion(from: try reader.regionName())
            }
    }

    package func write(to bytes: inout [UInt8]) {
        func writeHeader(_ kind: Case, id: UInt64? = nil) {
            bytes.write(UInt8(Self.tags[0]))
            bytes.write(kind.rawValue)
            if let id { bytes.write(id) }
        }
        switch self {
        case .begin(let target):
            writeHeader(.begin)
            bytes.write(target)
        case .storeReport(let id, let phase, let report):
            writeHeader(.storeReport, id: id)
            bytes.write(phase.rawValue)
            bytes.write(report)
        case .fence(let id): writeHeader(.fence, id: id)
        case .beginHandover(let id): writeHeader(.beginHandover, id: id)
        case .demote(let id, let resources):
            writeHeader(.demote, id: id)
            bytes.write(list: resources) {
                $0.write($1.number)
                $0.write($1.id.kind.rawValue)
                $0.write($1.id)
            }
        case .complete(let id, let refusedCount):
            writeHeader(.complete, id: id)
            bytes.write(refusedCount)
        case .abort(let id): writeHeader(.abort, id: id)
        case .setIncoming(let isActive, let source, let session):
            writeHeader(.setIncoming)
            bytes.write(isActive)
            bytes.write(source)
            bytes.write(session)
        case .takeOver(let source, let session, let handover):
            writeHeader(.takeOver)
            bytes.write(source)
            bytes.write(session)
            bytes.write(handover)
        case .endForPromotion(let region):
            writeHeader(.endForPromotion)
            bytes.write(region)
        }
    }

    package var requiresConfirmedTime: Bool { true }

    /// A low disk keeps a switch-over from starting, but not from ending, since its fence also blocks revocations.
    package var lowDiskExemption: Revocation? {
        switch self {
        case .begin, .fence: nil
        case .storeReport, .beginHandover, .demote, .complete, .abort, .setIncoming, .endForPromotion: .pairedLink
        case .takeOver: .fromPairedCluster
        }
    }

    package func effects(in schema: Schema) -> CommandEffects {
        let resources: [ReplicatedResource] =
            switch self {
            case .demote(_, let resources): resources.map(\.id)
            case .takeOver(_, _, let handover): handover.resources
            case .begin, .storeReport, .fence, .beginHandover, .complete, .abort, .setIncoming, .endForPromotion: []
            }
        let keys = resources.map { resource in
            switch resource {
            case .secret(let key, _): key.resource
            case .parameter(let id, _): id.resource
            }
        }
        // Policies can depend on the primary's region.
        return CommandEffects(
            resource: nil, otherResources: keys, permissions: keys.isEmpty ? .unchanged : .resourceAttributes,
            commit: .batched)
    }

    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
    }
}

extension [UInt8] {
    mutating func write(_ handover: Handover) {
        write(handover.epoch)
        write(handover.historyID)
        write(handover.movesHome)
        write(list: handover.resources) {
            $0.write($1.kind.rawValue)
            $0.write($1)
        }
    }
}

extension ByteReader {
    mutating func handover() throws(DecodingFailure) -> Handover {
        Handover(
            epoch: try number(), historyID: try number(), movesHome: try flag(),
            resources: try list(max: StateLimits.deliveriesPerBatchMax) { reader throws(DecodingFailure) in
                try reader.resource(of: try reader.enumCase())
            })
    }
}

extension SwitchOver {
    func handover(of resources: [ReplicatedResource]) -> Handover {
        Handover(epoch: epoch, historyID: report?.historyID ?? 0, movesHome: scope.movesHome, resources: resources)
    }
}
