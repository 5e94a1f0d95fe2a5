internal import ByteCodec
internal import State

/// The result of a ``ParameterCommand``. Its lists are in the same order as the command's. It holds no text, because
/// outcomes are stored unsealed.
enum ParameterAnswer: StateAnswer {
    case version(Int64)
    /// The type of each deleted parameter; nil where the parameter did not exist.
    case deleted([ParameterType?])
    /// - Parameter from: For each label, the version that had it before.
    case labelled(version: Int64, ParameterType, from: [Int64?])
    /// For each label, whether the version had it.
    case unlabelled([Bool])
    /// - Parameter lostCount: The number of old versions that were left out, because their KMS key is deleted.
    case restored(version: Int64, lostCount: Int64)

    static let tags = [40]

    func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        switch self {
        case .version(let version):
            bytes.write(UInt8(1))
            bytes.write(version)
        case .deleted(let types):
            bytes.write(UInt8(2))
            bytes.write(list: types) { $0.write(optional: $1) { $0.write($1.rawValue) } }
        case .labelled(let version, let type, let previousVersions):
            bytes.write(UInt8(3))
            bytes.write(version)
            bytes.write(type.rawValue)
            bytes.write(list: previousVersions) { $0.write(optional: $1) { $0.write($1) } }
        case .unlabelled(let flags):
            bytes.write(UInt8(4))
            bytes.write(list: flags) { $0.write($1) }
        case .restored(let version, let lostCount):
            bytes.write(UInt8(5))
            bytes.write(version)
            bytes.write(lostCount)
        }
    }

    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        func optionals<Value>(_ reader: inout ByteReader, _ read: (inout ByteReader) throws(DecodingFailure) -> Value)
            throws(DecodingFailure)
            -> [Value?]
        {
            try reader.list(max: ParameterCommand.countMax) { reader throws(DecodingFailure) in
                try reader.optional(read)
            }
        }
        switch try reader.number(UInt8.self) {
        case 1: self = .version(try reader.number())
        case 2: self = .deleted(try optionals(&reader) { reader throws(DecodingFailure) in try reader.enumCase() })
        case 3:
            let version = try reader.number(Int64.self)
            let type = try reader.enumCase() as ParameterType
            self = .labelled(
                version: version, type,
                from: try optionals(&reader) { reader throws(DecodingFailure) in try reader.number() })
        case 4:
            self = .unlabelled(
                try reader.list(max: ParameterCommand.countMax) { reader throws(DecodingFailure) in try reader.flag() })
        case 5: self = .restored(version: try reader.number(), lostCount: try reader.number())
        default: throw .unknownValue
        }
    }
}

/// Why a ``ParameterCommand`` was rejected. Encoded as `40 | case | version or region`.
enum ParameterFailure: StateRefusal, Error {
    case notFound
    case alreadyExists
    /// The parameter's settings have changed since the proposer read them.
    case outdated
    case tierIsFull(ParameterTier)
    case versionNotFound(Int64)
    case oldestVersionHasLabel(Int64)
    case tooManyLabels
    case tooManyTags
    /// The parameter is a read-only replica. Since ``FeatureLevel/v0_10``.
    case isReplica(primaryRegion: String)

    static let tags = [40]

    func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        let (kind, version): (UInt8, Int64?) =
            switch self {
            case .notFound: (1, nil)
            case .alreadyExists: (2, nil)
            case .outdated: (3, nil)
            case .tierIsFull(.standard): (4, nil)
            case .tierIsFull(.advanced): (5, nil)
            case .versionNotFound(let version): (6, version)
            case .oldestVersionHasLabel(let version): (7, version)
            case .tooManyLabels: (8, nil)
            case .tooManyTags: (9, nil)
            case .isReplica: (10, nil)
            }
        bytes.write(kind)
        if let version { bytes.write(version) }
        if case .isReplica(let region) = self { bytes.write(region) }
    }

    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        self =
            switch try reader.number(UInt8.self) {
            case 1: .notFound
            case 2: .alreadyExists
            case 3: .outdated
            case 4: .tierIsFull(.standard)
            case 5: .tierIsFull(.advanced)
            case 6: .versionNotFound(try reader.number())
            case 7: .oldestVersionHasLabel(try reader.number())
            case 8: .tooManyLabels
            case 9: .tooManyTags
            case 10: .isReplica(primaryRegion: try reader.text(max: StateLimits.regionBytesMax))
            default: throw .unknownValue
            }
    }
}

extension StoreFailure {
    static func parameter(_ failure: ParameterFailure) -> StoreFailure { .refusal(failure) }
}
