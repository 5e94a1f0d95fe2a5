internal import ByteCodec
internal import State

/// A change to parameters, all of which belong to the mutation's account.
enum ParameterCommand: Equatable, Sendable {
    struct Put: Equatable, Sendable {
        var id: ParameterID
        var overwrites: Bool
        /// The settings that the proposer read and derived `settings` from; nil if the parameter did not exist.
        var previousSettings: ParameterSettings?
        var settings: ParameterSettings
        var value: ParameterValue
        var author: String
        /// Nil keeps the current value, here and for `policies`.
        var description: String?
        var policies: [ParameterPolicy]?
        /// Used only when the parameter is created.
        var tags: [Tag]
    }

    /// Maximum number of names or labels in one command.
    static let countMax = 10

    case put(Put)
    /// - Parameter expectingNoKey: The deletion is refused if one of these parameters is under a customer's KMS key.
    ///   Empty below ``FeatureLevel/v0_11``.
    case delete([ParameterID], expectingNoKey: [ParameterID] = [])
    /// - Parameter version: Nil selects the newest version.
    case label(ParameterID, version: Int64?, [String])
    case unlabel(ParameterID, version: Int64, [String])
    case tag(ParameterID, [Tag])
    case untag(ParameterID, [TagKey])
    /// Enforces the parameter's policies that are due at the mutation's time.
    case enforcePolicies(ParameterID)
    /// Drops the account's records of deleted parameters that no watcher can still request.
    case pruneTombstones
    indirect case restore(ParameterRestore)

    var parameterIDs: [ParameterID] {
        switch self {
        case .put(let put): [put.id]
        case .restore(let restore): [restore.id]
        case .delete(let ids, _): ids
        case .label(let id, _, _), .unlabel(let id, _, _), .tag(let id, _), .untag(let id, _), .enforcePolicies(let id):
            [id]
        case .pruneTombstones: []
        }
    }
}

/// Encoded as `36 | case | members`.
extension ParameterCommand: TaggedValue {
    private enum Case: UInt8 {
        case put = 1
        case delete, label, unlabel, tag, untag, enforcePolicies, pruneTombstones, restore, deleteExpectingNoKey
    }

    static let tags = [36]

    func write(to bytes: inout [UInt8]) {
        func writeHeader(_ kind: Case, _ id: ParameterID? = nil) {
            bytes.write(UInt8(Self.tags[0]))
            bytes.write(kind.rawValue)
            if let id { bytes.write(id) }
        }
        switch self {
        case .put(let put):
            writeHeader(.put, put.id)
            bytes.write(put.overwrites)
            bytes.write(optional: put.previousSettings) { $0.write($1) }
            bytes.write(put.settings)
            bytes.write(put.value)
            bytes.write(put.author)
            bytes.write(optional: put.description)
            bytes.write(optional: put.policies) { $0.write(list: $1) { $0.write($1) } }
            bytes.write(list: put.tags)
        case .delete(let ids, let withoutKey):
            writeHeader(withoutKey.isEmpty ? .delete : .deleteExpectingNoKey)
            bytes.write(list: ids)
            if !withoutKey.isEmpty { bytes.write(list: withoutKey) }
        case .label(let id, let version, let labels):
            writeHeader(.label, id)
            bytes.write(version)
            bytes.write(list: labels)
        case .unlabel(let id, let version, let labels):
            writeHeader(.unlabel, id)
            bytes.write(version)
            bytes.write(list: labels)
        case .tag(let id, let tags):
            writeHeader(.tag, id)
            bytes.write(list: tags)
        case .untag(let id, let keys):
            writeHeader(.untag, id)
            bytes.write(list: keys) { $0.write($1) }
        case .enforcePolicies(let id): writeHeader(.enforcePolicies, id)
        case .pruneTombstones: writeHeader(.pruneTombstones)
        case .restore(let restore):
            writeHeader(.restore)
            restore.write(to: &bytes)
        }
    }

    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        func labels(_ reader: inout ByteReader) throws(DecodingFailure) -> [String] {
            try reader.list(max: Self.countMax) { reader throws(DecodingFailure) in try reader.parameterLabel() }
        }
        switch try reader.enumCase() as Case {
        case .put:
            self = .put(
                Put(
                    id: try reader.parameterID(), overwrites: try reader.flag(),
                    previousSettings: try reader.optional { reader throws(DecodingFailure) in
                        try reader.parameterSettings()
                    },
                    settings: try reader.parameterSettings(), value: try reader.parameterValue(),
                    author: try reader.text(max: ByteReader.parameterTextBytesMax),
                    description: try reader.optionalText(max: ByteReader.parameterTextBytesMax),
                    policies: try reader.optional { reader throws(DecodingFailure) in try reader.parameterPolicies() },
                    tags: try reader.parameterTags()))
        case .delete: self = .delete(try reader.list(max: Self.countMax))
        case .deleteExpectingNoKey:
            let all: [ParameterID] = try reader.list(max: Self.countMax)
            let withoutKey: [ParameterID] = try reader.list(max: Self.countMax)
            guard !withoutKey.isEmpty else { throw .unknownValue }
            self = .delete(all, expectingNoKey: withoutKey)
        case .label: self = .label(try reader.read(), version: try reader.read(), try labels(&reader))
        case .unlabel: self = .unlabel(try reader.parameterID(), version: try reader.number(), try labels(&reader))
        case .tag: self = .tag(try reader.parameterID(), try reader.parameterTags())
        case .untag:
            self = .untag(
                try reader.parameterID(), try reader.list { reader throws(DecodingFailure) in try reader.tagKey() })
        case .enforcePolicies: self = .enforcePolicies(try reader.parameterID())
        case .pruneTombstones: self = .pruneTombstones
        case .restore: self = .restore(try ParameterRestore(from: &reader))
        }
    }
}
