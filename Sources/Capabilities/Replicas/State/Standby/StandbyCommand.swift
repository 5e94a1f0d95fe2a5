internal import API
package import ByteCodec
package import LMDB
package import State

/// Commands for standby rules. They ignore the mutation's account.
package enum StandbyCommand: Equatable, Sendable {
    /// Adds the rules that are new, and restarts the backfill, which also retries failed replicas.
    case addRules(region: String, [StandbyRule])
    /// Removes these rules, or all if the list is empty. Their replicas keep following their primaries.
    case removeRules(region: String, [StandbyRule])
    /// Enrolls the next batch of existing resources.
    case backfill(region: String)
    /// Stores the rules by which `region` replicates to this one.
    case storeIncomingRules(region: String, session: UInt64, [StandbyRule])
    /// Queues the failed rule's replicas of these resources again.
    case retry(region: String, resourceNumbers: [UInt64])
    /// Makes a further batch of a ``RejoinPlan``'s resources follow `region`.
    case rejoin(region: String, keepsHistory: Bool, resourceNumbers: [UInt64])
}

extension Command {
    package static func standby(_ command: StandbyCommand) -> Command { Command(command) }
}

/// Encoded as `37 | case | region | members`.
extension StandbyCommand: StandbyStateCommand {
    /// Numbers are never reused.
    private enum Case: UInt8 {
        case addRules = 1
        case removeRules = 2
        case backfill = 3
        case storeIncomingRules = 4
        case retry = 5
        case rejoin = 6
    }

    package static let tags = [37]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        let kind: Case = try reader.enumCase()
        let region = try reader.regionName()
        self =
            switch kind {
            case .addRules: .addRules(region: region, try reader.standbyRules())
            case .removeRules: .removeRules(region: region, try reader.standbyRules())
            case .backfill: .backfill(region: region)
            case .storeIncomingRules:
                .storeIncomingRules(region: region, session: try reader.number(), try reader.standbyRules())
            case .retry: .retry(region: region, resourceNumbers: try reader.resourceNumbers())
            case .rejoin:
                .rejoin(region: region, keepsHistory: try reader.flag(), resourceNumbers: try reader.resourceNumbers())
            }
    }

    package func write(to bytes: inout [UInt8]) {
        func writeHeader(_ kind: Case, _ region: String) {
            bytes.write(UInt8(Self.tags[0]))
            bytes.write(kind.rawValue)
            bytes.write(region)
        }
        switch self {
        case .addRules(let region, let rules):
            writeHeader(.addRules, region)
            bytes.write(list: rules)
        case .removeRules(let region, let rules):
            writeHeader(.removeRules, region)
            bytes.write(list: rules)
        case .backfill(let region): writeHeader(.backfill, region)
        case .storeIncomingRules(let region, let session, let rules):
            writeHeader(.storeIncomingRules, region)
            bytes.write(session)
            bytes.write(list: rules)
        case .retry(let region, let numbers):
            writeHeader(.retry, region)
            bytes.write(list: numbers) { $0.write($1) }
        case .rejoin(let region, let keepsHistory, let numbers):
            writeHeader(.rejoin, region)
            bytes.write(keepsHistory)
            bytes.write(list: numbers) { $0.write($1) }
        }
    }

    package var requiresConfirmedTime: Bool { true }

    package var lowDiskExemption: Revocation? {
        switch self {
        case .removeRules: .policy
        case .storeIncomingRules: .pairedLink
        case .addRules, .backfill, .retry, .rejoin: nil
        }
    }

    package func effects(in schema: Schema) -> CommandEffects { .none }

    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
        return .done
    }
}

extension ByteReader {
    fileprivate mutating func resourceNumbers() throws(DecodingFailure) -> [UInt64] {
        try list(max: StateLimits.deliveriesPerBatchMax) { reader throws(DecodingFailure) in try reader.number() }
    }
}

/// Why a ``StandbyCommand`` is refused. Encoded as `41 | case`.
package enum StandbyFailure: UInt8, StateRefusal {
    /// The region has not reported ``FeatureLevel/v0_10``.
    case regionNeedsUpgrade = 1
    case accountsNotShared = 2
    case tooManyRules = 3
    case ruleNotFound = 4
    /// Since ``FeatureLevel/v0_12``.
    case nameTakenOver = 5

    package static let tags = [41]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.enumCase() }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(rawValue)
    }

    package var asFailure: StoreFailure { .refusal(self) }
}

extension StandbyFailure: APIRefusal {
    var apiError: APIError {
        // The other failures come only from operator commands.
        guard self == .nameTakenOver else { return .internalFailure }
        return APIError(
            .serviceUnavailable,
            "A standby has taken over this name from this region, so its data may be outdated. Call the standby, "
                + "or have the operator run 'conclave region rejoin' here.")
    }
}
