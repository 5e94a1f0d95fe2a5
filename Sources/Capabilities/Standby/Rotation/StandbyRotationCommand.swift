internal import ByteCodec
internal import LMDB
internal import Replicas
internal import Rotation
internal import State

/// Commands that let rotation follow a promotion.
enum StandbyRotationCommand: Equatable, Sendable {
    /// Proposed by a node that has started: asks every standby region whether it has taken over.
    case requestTakeoverCheck
    /// Answers the requests up to that log index, for the standby or at the operator's request.
    case confirmNoTakeover(region: String, upToIndex: UInt64)
    /// Stores a part of the code of a function's copy in the mutation's account.
    case putCode(region: String, session: UInt64, CodeID, part: UInt16, [UInt8])
    /// Stores the copy of a function of `region`, or deletes it if the copy is nil.
    case putFunctionCopy(region: String, session: UInt64, FunctionKey, StoredFunction?)
    /// Records the standby's answer that it has taken over.
    case recordTakeover(region: String)
    /// Admits one upload of code in the mutation's account, and drops the region's previous one.
    case beginUpload(region: String, session: UInt64, CodeID)
}

/// Encoded as `39 | case | members`.
extension StandbyRotationCommand: StandbyStateCommand {
    /// Numbers are never reused.
    private enum Case: UInt8 {
        case requestTakeoverCheck = 1
        case confirmNoTakeover = 2
        case putCode = 3
        case putFunctionCopy = 4
        case recordTakeover = 5
        case beginUpload = 6
    }

    static let tags = [39]

    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        self =
            switch try reader.enumCase() as Case {
            case .requestTakeoverCheck: .requestTakeoverCheck
            case .confirmNoTakeover: .confirmNoTakeover(region: try reader.regionName(), upToIndex: try reader.number())
            case .putCode:
                .putCode(
                    region: try reader.regionName(), session: try reader.number(), try reader.read(),
                    part: try reader.number(), try reader.field())
            case .putFunctionCopy:
                .putFunctionCopy(
                    region: try reader.regionName(), session: try reader.number(), try reader.read(),
                    try reader.read())
            case .recordTakeover: .recordTakeover(region: try reader.regionName())
            case .beginUpload:
                .beginUpload(region: try reader.regionName(), session: try reader.number(), try reader.read())
            }
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        switch self {
        case .requestTakeoverCheck: bytes.write(Case.requestTakeoverCheck.rawValue)
        case .confirmNoTakeover(let region, let index):
            bytes.write(Case.confirmNoTakeover.rawValue)
            bytes.write(region)
            bytes.write(index)
        case .putCode(let region, let session, let id, let part, let code):
            bytes.write(Case.putCode.rawValue)
            bytes.write(region)
            bytes.write(session)
            bytes.write(id)
            bytes.write(part)
            bytes.write(field: code)
        case .putFunctionCopy(let region, let session, let key, let copy):
            bytes.write(Case.putFunctionCopy.rawValue)
            bytes.write(region)
            bytes.write(session)
            bytes.write(key)
            bytes.write(optional: copy) { $0.write($1) }
        case .recordTakeover(let region):
            bytes.write(Case.recordTakeover.rawValue)
            bytes.write(region)
        case .beginUpload(let region, let session, let id):
            bytes.write(Case.beginUpload.rawValue)
            bytes.write(region)
            bytes.write(session)
            bytes.write(id)
        }
    }

    var requiresConfirmedTime: Bool { true }

    var lowDiskExemption: Revocation? {
        switch self {
        case .requestTakeoverCheck, .confirmNoTakeover, .recordTakeover, .putFunctionCopy(_, _, _, nil): .pairedLink
        case .beginUpload, .putCode, .putFunctionCopy: nil
        }
    }

    func effects(in schema: Schema) -> CommandEffects { .none }
    func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }

    func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
        return .done
    }
}
