internal import ByteCodec
internal import LMDB
internal import Replicas
internal import State

/// Stores the JSON of ``RegionFacts`` without parsing it. It ignores the mutation's account.
package struct ReadinessCommand: Equatable, Sendable {
    package var region: String
    /// The session in which `region` has sent its facts; nil for this region's own facts.
    package var session: UInt64?
    package var json: [UInt8]

    package init(region: String, session: UInt64? = nil, json: [UInt8]) {
        self.region = region
        self.session = session
        self.json = json
    }
}

/// Encoded as `41 | region | optional session | JSON`.
extension ReadinessCommand: StandbyStateCommand {
    static let tags = [41]

    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        region = try reader.regionName()
        session = try reader.flag() ? try reader.number() : nil
        json = try reader.field(max: RegionFacts.byteCountMax)
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(region)
        bytes.write(optional: session) { $0.write($1) }
        bytes.write(field: json)
    }

    var requiresConfirmedTime: Bool { false }
    /// A refusal would end the delivery session, which also carries revocations.
    var lowDiskExemption: Revocation? { .pairedLink }

    func effects(in schema: Schema) -> CommandEffects { .none }

    func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }

    func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        if let session {
            try transition.requireCurrentSession(session: session, of: region, in: txn)
        } else {
            _ = try transition.requireRegion(region, in: txn)
        }
        let key = StoredFacts.key(session == nil ? .local : .remote, of: region)
        try transition.put(StoredFacts(storedAt: transition.mutation.at, json: json), at: key, in: &txn)
        return .done
    }
}
