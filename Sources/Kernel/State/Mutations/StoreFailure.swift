internal import ByteCodec

/// Why the state refuses a command or a query, with the data that its message needs.
package enum StoreFailure: Error, Equatable, Sendable {
    case accountNotFound
    case accountAlreadyExists
    /// The access key id exists in another account.
    case accessKeyInOtherAccount
    /// The permissions that authorized the command, or the rows that its proposer read, have changed. Read them again
    /// and retry.
    case accessChanged
    /// The proposal is stale, for example because it arrived too long after its basis index. It is not executed now,
    /// and it is no longer known whether it was executed earlier.
    case expired
    case cluster(ClusterFailure)
    /// A refusal whose type a capability defines.
    case refusal(any StateRefusal)

    package static func == (a: StoreFailure, b: StoreFailure) -> Bool {
        switch (a, b) {
        case (.cluster(let a), .cluster(let b)): a == b
        case (.refusal(let a), .refusal(let b)): a.isEqual(to: b)
        default: a.kernelTag == b.kernelTag
        }
    }
}

extension StoreFailure: CustomStringConvertible {
    package var description: String {
        switch self {
        case .cluster(let failure): "cluster(\(String(reflecting: failure)))"
        case .refusal(let refusal): "\(refusal)"
        default: kernelTag.map { "\($0)" } ?? ""
        }
    }
}

/// The encoding of failures within an ``Outcome``: `tag | members`.
extension StoreFailure {
    private enum Tag: UInt8, CaseIterable {
        case accountNotFound = 17
        case accountAlreadyExists = 18
        case accessKeyInOtherAccount = 19
        case expired = 20
        /// A second byte identifies the ``ClusterFailure``. Capabilities may use two-byte tags that start with this
        /// byte.
        case cluster = 21
        case accessChanged = 23
    }

    static let kernelTags =
        Tag.allCases.map { Int($0.rawValue) } + ClusterFailure.tags.map { Int(Tag.cluster.rawValue) << 8 | $0 }

    private var kernelTag: Tag? {
        switch self {
        case .accountNotFound: .accountNotFound
        case .accountAlreadyExists: .accountAlreadyExists
        case .accessKeyInOtherAccount: .accessKeyInOtherAccount
        case .accessChanged: .accessChanged
        case .expired: .expired
        case .cluster: .cluster
        case .refusal: nil
        }
    }

    func write(to bytes: inout [UInt8]) {
        if let kernelTag { bytes.write(kernelTag.rawValue) }
        if case .cluster(let failure) = self { bytes.write(failure) }
        if case .refusal(let refusal) = self { refusal.write(to: &bytes) }
    }

    init(from reader: inout ByteReader, schema: Schema) throws(DecodingFailure) {
        var lookahead = reader
        if let tag = (try? lookahead.number(UInt16.self)).map(Int.init), tag > 255, schema.refusalDecoders.contains(tag)
        {
            reader = lookahead
            self = .refusal(try schema.refusalDecoders.read(tag, from: &reader))
            return
        }
        let tag = try reader.number(UInt8.self)
        self =
            switch Tag(rawValue: tag) {
            case .accountNotFound: .accountNotFound
            case .accountAlreadyExists: .accountAlreadyExists
            case .accessKeyInOtherAccount: .accessKeyInOtherAccount
            case .accessChanged: .accessChanged
            case .expired: .expired
            case .cluster: .cluster(try reader.clusterFailure())
            case nil: .refusal(try schema.refusalDecoders.read(Int(tag), from: &reader))
            }
    }
}
