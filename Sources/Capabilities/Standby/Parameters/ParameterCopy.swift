internal import ByteCodec
internal import Crypto
internal import ParameterStore
package import Replicas
internal import Secrets
internal import State

/// One change to a replicated parameter. `Value` is plaintext on the link, and encrypted in the receiver's log. Since
/// ``FeatureLevel/v0_10``.
package struct ParameterCopy<Value: Sendable>: Sendable {
    /// The last four cases are those of ``DeliveryRow/Kind``.
    enum Change: Sendable {
        case stored(ParameterClaim, ParameterContent<Value>)
        /// The value cannot be delivered, for that reason. The tags still apply, since they may revoke access.
        case blocked(ParameterClaim, tags: [Tag], DeliveryResult)
        case removed
        case primaryDeleted(TakeoverClaim)
        case detached(requestIndex: UInt64)
        case resendRequested
    }

    /// Maximum number of copies in one request. Each may need two settlements.
    static var countMax: Int { StateLimits.deliveriesPerBatchMax / 2 }

    var id: ParameterID
    var suffix: ARNSuffix
    var change: Change
    /// The keys of all the primary's versions under a customer's key. Sent only with `stored` and `blocked`.
    var keys: [ParameterKeyUse] = []
    var header: CopyHeader?

    package var attribution: ChangeAttribution? { header?.attribution }
    var resource: ReplicatedResource { .parameter(id, suffix) }
    var content: ParameterContent<Value>? { if case .stored(_, let content) = change { content } else { nil } }

    /// Writes `account | name | suffix | header, if any | case | members`.
    func write<Writer: ByteWriter>(to writer: inout Writer, value writeValue: (inout Writer, Value) -> Void) {
        writer.write(id)
        writer.write(suffix.rawValue)
        header?.write(to: &writer)
        switch change {
        case .stored(let claim, let content):
            writer.write(UInt8(1))
            claim.write(to: &writer)
            content.write(to: &writer, value: writeValue)
            writer.write(list: keys) { $1.write(to: &$0) }
        case .blocked(let claim, let tags, let result):
            writer.write(UInt8(2))
            claim.write(to: &writer)
            writer.write(list: tags) { $0.write($1) }
            writer.write(result)
            writer.write(list: keys) { $1.write(to: &$0) }
        case .removed: writer.write(UInt8(3))
        case .detached(let requestIndex):
            writer.write(UInt8(4))
            writer.write(requestIndex)
        case .resendRequested: writer.write(UInt8(5))
        case .primaryDeleted(let claim):
            writer.write(UInt8(6))
            claim.write(to: &writer)
        }
    }
}

extension ParameterCopy.Change: Equatable where Value: Equatable {}
extension ParameterCopy: Equatable where Value: Equatable {}

/// A ``PrimaryClaim`` as it is sent. It can neither name another sender nor ask for an overwrite.
struct ParameterClaim: Equatable, Sendable {
    var requestIndex: UInt64
    var promotionEpoch: UInt32
    var isTakeOver: Bool
    var otherReplicas: [ReplicaRequest.Target]

    func primaryClaim(from source: CopySource) -> PrimaryClaim {
        let origin = SecretReplication.Origin(
            region: source.region, requestIndex: requestIndex, promotionEpoch: promotionEpoch,
            otherReplicas: otherReplicas,
            isRuleReplica: true)
        return PrimaryClaim(origin: origin, conflictPolicy: isTakeOver ? .takeOver : .none, source: source)
    }

    fileprivate func write(to writer: inout some ByteWriter) {
        writer.write(requestIndex)
        writer.write(promotionEpoch)
        writer.write(isTakeOver)
        writer.write(otherReplicas)
    }
}

extension ByteReader {
    mutating func parameterCopies<Value>(value readValue: (inout ByteReader) throws(DecodingFailure) -> Value)
        throws(DecodingFailure) -> [ParameterCopy<Value>]
    {
        try list(max: ParameterCopy<Value>.countMax) { reader throws(DecodingFailure) in
            let id = try reader.parameterID()
            let suffix = try reader.suffix()
            let header = try CopyHeader.read(from: &reader)
            var copy = ParameterCopy(
                id: id, suffix: suffix, change: try reader.parameterChange(value: readValue), header: header)
            switch copy.change {
            case .stored, .blocked:
                copy.keys = try reader.list(max: 100) { reader throws(DecodingFailure) in
                    try ParameterKeyUse(from: &reader)
                }
            case .removed, .detached, .resendRequested, .primaryDeleted: break
            }
            return copy
        }
    }

    private mutating func parameterChange<Value>(value readValue: (inout ByteReader) throws(DecodingFailure) -> Value)
        throws(DecodingFailure) -> ParameterCopy<Value>.Change
    {
        switch try number(UInt8.self) {
        case 1: return .stored(try parameterClaim(), try ParameterContent(from: &self, value: readValue))
        case 2:
            let claim = try parameterClaim()
            let tags = try parameterTags()
            let result = try deliveryResult()
            guard result.blocksValues || result == .noAccount else { throw .unknownValue }
            return .blocked(claim, tags: tags, result)
        case 3: return .removed
        case 4: return .detached(requestIndex: try number())
        case 5: return .resendRequested
        case 6: return .primaryDeleted(try takeoverClaim())
        default: throw .unknownValue
        }
    }

    private mutating func parameterClaim() throws(DecodingFailure) -> ParameterClaim {
        ParameterClaim(
            requestIndex: try number(), promotionEpoch: try number(), isTakeOver: try flag(),
            otherReplicas: try otherReplicas())
    }
}

/// The request of the ``ParameterChannel``.
struct ParameterBatch: PlaintextMessage {
    var copies: [ParameterCopy<SecretBytes>]

    func write(to writer: inout some ByteWriter) {
        writer.write(list: copies) { writer, copy in copy.write(to: &writer) { $0.write(field: $1.bytes) } }
    }
}

extension ParameterBatch {
    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        copies = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.parameterCopies { reader throws(DecodingFailure) in
                SecretBytes(copying: try reader.take(try reader.count(max: ParameterValue.plaintextBytesMax)))
            }
        }
    }
}

/// The receiver's answer to one ``ParameterCopy``.
struct ParameterReceipt: Equatable {
    var result: DeliveryResult
    /// The older versions that the replica still lacks, newest first.
    var missingVersions: [Int64] = []
    /// Why an older version in the copy was not stored.
    var keyResult: DeliveryResult?

    static func encode(_ receipts: [ParameterReceipt]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.write(list: receipts) {
            $0.write($1.result)
            $0.write(list: $1.missingVersions) { $0.write($1) }
            $0.write(optional: $1.keyResult) { $0.write($1) }
        }
        return bytes
    }

    static func decode(_ bytes: RawSpan) throws(DecodingFailure) -> [ParameterReceipt] {
        try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.list(max: ParameterCopy<SecretBytes>.countMax) { reader throws(DecodingFailure) in
                ParameterReceipt(
                    result: try reader.deliveryResult(),
                    missingVersions: try reader.list(max: 100) { reader throws(DecodingFailure) in try reader.number()
                    },
                    keyResult: try reader.flag() ? try reader.deliveryResult() : nil)
            }
        }
    }
}
