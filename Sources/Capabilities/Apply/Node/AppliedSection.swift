internal import AuditRecords
internal import ByteCodec
internal import Crypto
internal import LMDB
internal import State

/// What a file has last declared in one section for a node, from feature level 12 on. See ``AppliedSettings``.
///
/// Its key is `sign-in/`, `providers/` or `receivers/`, and the file's name. Its bytes are the format and the text.
struct AppliedSection: StateRow, Equatable {
    static let table = TableDescription.cluster
    static let prefix = Array("applied-section/".utf8)
    static let nameByteCountMax = 128
    static let byteCountMax = 64 << 10
    private static let format: UInt8 = 1

    let json: String

    static func key(_ name: String) -> RowKey<Self> { makeKey { $0 += name.utf8 } }

    init(json: String) { self.json = json }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        json = try reader.text(max: Self.byteCountMax)
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(json)
    }
}

/// Stores or deletes an ``AppliedSection``. The mutation's account is ignored. Its bytes are the tag, the name and the
/// optional text.
struct SetAppliedSection: StateCommand, Equatable, Sendable {
    static let tags = [59]

    let name: String
    /// Nil deletes the row.
    let json: String?

    init(name: String, json: String?) {
        self.name = name
        self.json = json
    }

    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        name = try reader.text(max: AppliedSection.nameByteCountMax)
        json = try reader.optionalText(max: AppliedSection.byteCountMax)
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(name)
        bytes.write(optional: json)
    }

    var lowDiskExemption: Revocation? { nil }
    var requiresConfirmedTime: Bool { false }

    func effects(in schema: Schema) -> CommandEffects {
        CommandEffects(resource: nil, otherResources: [], permissions: .unchanged, commit: .beforeResponse)
    }

    func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }
    func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }

    func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        if let json {
            try transition.put(AppliedSection(json: json), at: AppliedSection.key(name), in: &txn)
        } else {
            try transition.delete(AppliedSection.key(name), in: &txn)
        }
        return .done
    }

    func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}
