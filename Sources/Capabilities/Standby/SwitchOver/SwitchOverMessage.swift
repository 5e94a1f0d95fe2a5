internal import ByteCodec
internal import Crypto
internal import RegionLinks
internal import Replicas
internal import Rotation
internal import Secrets
internal import State

/// A request of the ``SwitchOverChannel``, encoded as `case | members`.
enum SwitchOverMessage: Equatable, Sendable {
    /// The sender has no switch-over to this region. The response is empty.
    case idle
    /// Lists rotation functions that the target must have. The response is a ``SwitchOverTargetState``.
    ///
    /// - Parameter checksFunctions: Whether the target also checks that it could rotate with them.
    case prepare([FunctionRequest.Entry], needsAccounts: Bool, checksFunctions: Bool)
    /// The response has one ``DeliveryResult`` per resource.
    case handOver(Handover)

    func encode() -> [UInt8] {
        switch self {
        case .idle: return [1]
        case .prepare(let functions, let needsAccounts, let checksFunctions):
            var bytes: [UInt8] = [2]
            bytes.write(list: functions) {
                $0.write($1.key)
                $0.write($1.version)
            }
            bytes.write(needsAccounts)
            bytes.write(checksFunctions)
            return bytes
        case .handOver(let handover):
            var bytes: [UInt8] = [3]
            bytes.write(handover)
            return bytes
        }
    }

    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            switch try reader.number(UInt8.self) {
            case 1: .idle
            case 2:
                .prepare(
                    try reader.list(max: StateLimits.deliveriesPerBatchMax) { reader throws(DecodingFailure) in
                        FunctionRequest.Entry(key: try reader.read(), version: try reader.versionID())
                    }, needsAccounts: try reader.flag(), checksFunctions: try reader.flag())
            case 3: .handOver(try reader.handover())
            default: throw .unknownValue
            }
        }
    }
}

/// What the target of a switch-over tells its source.
struct SwitchOverTargetState: Equatable {
    /// Has only the refusal reasons that the target can find by itself.
    var report: SwitchOver.TargetReport
    var homeRegion: String?
    var pairedRegions: [String]
    /// The accounts that follow the home region, in order. Empty unless the source needs them.
    var accounts: [AccountSummary]
    /// One digest of all following accounts that did not fit into ``accounts``; nil if there are none.
    var remainingAccountsDigest: Digest?

    func encode() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.write(report)
        bytes.write(optional: homeRegion) { $0.write($1) }
        bytes.write(list: pairedRegions) { $0.write($1) }
        bytes.write(summaries: accounts)
        bytes.write(optional: remainingAccountsDigest) { $0.write(raw: $1.bytes) }
        return bytes
    }
}

extension SwitchOverTargetState {
    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            SwitchOverTargetState(
                report: try reader.read(), homeRegion: try reader.flag() ? try reader.regionName() : nil,
                pairedRegions: try reader.pairedRegionNames(), accounts: try reader.accountSummaries() ?? [],
                remainingAccountsDigest: try reader.flag() ? try reader.digest() : nil)
        }
    }
}
