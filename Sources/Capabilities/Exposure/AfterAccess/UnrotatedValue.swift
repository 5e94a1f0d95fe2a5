internal import AuditRecords
internal import ByteCodec
internal import Crypto
internal import LMDB
internal import State

/// A value that was accessed under an approved request. It is a finding while it works and the cluster cannot rotate it.
///
/// Its sealed row is `format | account | ARN | version IDs | request ID | person | reason | is partial | since`. In
/// format 2, the time of the replacement follows.
struct UnrotatedValue: Equatable, Sendable {
    static let versionCountMax = 100
    private static let format: UInt8 = 1
    private static let replacedFormat: UInt8 = 2
    private static let textByteCountMax = 4_096

    let account: AccountID
    let arn: String
    var versionIDs: [String]
    /// Empty for a personal login after the loss of another right than an approval.
    let requestID: String
    let person: String
    /// Completes "It is not rotated because ...".
    var reason: String
    /// Whether only a part of the value is still the same, which may be a harmless setting.
    var isPartial: Bool
    /// When the access ended.
    let since: Timestamp
    /// When the value was found to be replaced; nil while it is a finding. Since ``FeatureLevel/v0_11``.
    var replacedAt: Timestamp?

    var isSecret: Bool { arn.contains(":secretsmanager:") }
    var accessed: AccessedVersions { AccessedVersions(versionIDs: Set(versionIDs), lastAccessedAt: since) }
}

extension UnrotatedValue {
    /// - Parameter earlier: The value's stored row, whose versions stay known.
    init(
        _ value: ExposedValue, after earlier: Self?, requestID: String, person: String, reason: String, since: Timestamp
    ) {
        let versionIDs = (earlier?.versionIDs ?? []).filter { !value.versionIDs.contains($0) } + value.versionIDs
        self.init(
            account: value.account, arn: value.arn, versionIDs: versionIDs.suffix(Self.versionCountMax),
            requestID: requestID, person: person, reason: reason, isPartial: value.state == .partlyChanged, since: since
        )
    }
}

extension UnrotatedValue: StateRow {
    static let table = TableDescription.unrotatedValues

    /// Hashes the ARN, since keys are short and not encrypted.
    static func key(of arn: String) -> RowKey<Self> { makeKey { $0.write(SHA256.hash(arn.utf8.span.bytes)) } }

    func write(to bytes: inout [UInt8]) {
        bytes.write(replacedAt == nil ? Self.format : Self.replacedFormat)
        bytes.write(account)
        bytes.write(arn)
        bytes.write(list: versionIDs)
        for text in [requestID, person, reason] { bytes.write(text) }
        bytes.write(isPartial)
        bytes.write(since)
        if let replacedAt { bytes.write(replacedAt) }
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        let format = try reader.number(UInt8.self)
        guard format == Self.format || format == Self.replacedFormat else { throw .unknownValue }
        self.init(
            account: try reader.account(), arn: try Self.text(&reader),
            versionIDs: try reader.list(max: Self.versionCountMax, Self.text), requestID: try Self.text(&reader),
            person: try Self.text(&reader), reason: try Self.text(&reader), isPartial: try reader.flag(),
            since: try reader.timestamp(), replacedAt: format == Self.format ? nil : try reader.timestamp())
    }

    static func text(_ reader: inout ByteReader) throws(DecodingFailure) -> String {
        try reader.text(max: textByteCountMax)
    }
}

extension TableDescription {
    /// Maps ``UnrotatedValue/key(of:)`` to the sealed ``UnrotatedValue``. It is not replicated to other regions.
    static let unrotatedValues = TableDescription(
        "unrotatedValues", snapshotOrder: 35, sweep: .sealed(SweptTable(rawValue: 26)), verify: nil)
}

/// Changes the table of unrotated values. Only the leader's tasks propose it.
enum UnrotatedValueCommand: Equatable, Sendable {
    case put(UnrotatedValue)
    case remove(arn: String)
}

extension UnrotatedValueCommand: StateCommand {
    static let tags = [46]

    /// The byte after the tag. Numbers are never reused.
    private enum Kind: UInt8 {
        case put = 1
        case remove = 2
    }

    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.enumCase() as Kind {
        case .put: self = .put(try UnrotatedValue(from: &reader))
        case .remove: self = .remove(arn: try UnrotatedValue.text(&reader))
        }
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        switch self {
        case .put(let value):
            bytes.write(Kind.put.rawValue)
            value.write(to: &bytes)
        case .remove(let arn):
            bytes.write(Kind.remove.rawValue)
            bytes.write(arn)
        }
    }

    func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        switch self {
        case .put(let value): try transition.put(value, at: UnrotatedValue.key(of: value.arn), in: &txn)
        case .remove(let arn): try transition.delete(UnrotatedValue.key(of: arn), in: &txn)
        }
        return .done
    }

    func effects(in schema: Schema) -> CommandEffects { .none }
    var lowDiskExemption: Revocation? { nil }
    var requiresConfirmedTime: Bool { true }
    func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }
    func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }
    func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}
