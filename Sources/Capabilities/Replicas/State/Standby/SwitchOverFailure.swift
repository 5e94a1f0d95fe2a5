internal import API
package import ByteCodec
package import State

/// Why a switch-over refuses a command. Encoded as `42 | case | members`.
package enum SwitchOverFailure: StateRefusal {
    /// The change must wait for the switch-over to that region.
    case inProgress(target: String)
    /// The step does not fit the stored switch-over, or has a ``SwitchOverBlocker``.
    case stepRefused

    package static let tags = [42]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.number(UInt8.self) {
        case 1: self = .inProgress(target: try reader.regionName())
        case 2: self = .stepRefused
        default: throw .unknownValue
        }
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        switch self {
        case .inProgress(let target):
            bytes.write(UInt8(1))
            bytes.write(target)
        case .stepRefused: bytes.write(UInt8(2))
        }
    }

    package var asFailure: StoreFailure { .refusal(self) }
}

extension SwitchOverFailure: APIRefusal, CustomStringConvertible {
    var apiError: APIError {
        switch self {
        case .inProgress(let target):
            APIError(
                .serviceUnavailable,
                "This region is switching over to \(target). Retry shortly; afterwards, write to \(target).")
        case .stepRefused: .internalFailure
        }
    }

    package var description: String {
        switch self {
        case .inProgress(let target):
            "this region is switching over to \(target); wait until that has ended, or see 'conclave status'"
        case .stepRefused: "the switch-over's state has just changed; run the command again"
        }
    }
}
