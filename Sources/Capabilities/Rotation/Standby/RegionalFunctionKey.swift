internal import API
package import ByteCodec
internal import Encodings
internal import LMDB
internal import Secrets
internal import State

/// Identifies a function of any region.
package struct RegionalFunctionKey: Hashable, Sendable {
    package let region: String
    package let key: FunctionKey

    package init(region: String, key: FunctionKey) {
        self.region = region
        self.key = key
    }

    /// Decodes the row key of a copy. Returns nil for the key of one of this region's own functions.
    package init?(copyRowKey row: [UInt8]) throws {
        guard row.first == StoredFunction.copyMarker else { return nil }
        self = try ByteReader.decode(row.span.bytes) { reader throws(DecodingFailure) in
            try reader.expect(StoredFunction.copyMarker)
            return Self(region: try reader.text(), key: try reader.read())
        }
    }
}

extension SecretRotation {
    /// The function that the settings name. For a replica or a dormant rotation, it is in another region.
    var functionSource: RegionalFunctionKey? {
        guard let arn = ARN(settings?.function ?? ""), let account = AccountID(arn.account),
            let name = arn.resourceFields.dropFirst().first
        else { return nil }
        return RegionalFunctionKey(region: arn.region, key: FunctionKey(account: account, name: name))
    }
}

/// Indexes rotations by the function that they name. Entries have no meaningful timestamp.
struct RotationFunctionGroup: RowGroup {
    let source: RegionalFunctionKey
    /// Whether the rotation waits to be resumed in this region.
    let isDormant: Bool

    static var table: TableDescription { .rotations }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        let rotation = try store.decode(SecretRotation.self, stored: value, at: key.span.bytes)
        guard let source = rotation.functionSource else { return [:] }
        return [
            Self(source: source, isDormant: rotation.dormancy?.role == .primary): Timestamp(millisecondsSince1970: 0)
        ]
    }
}

extension FunctionKey: Comparable {
    package static func < (a: Self, b: Self) -> Bool {
        (a.account.description, a.name) < (b.account.description, b.name)
    }
}

extension FunctionKey: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(account: try reader.read(), name: try reader.text())
        // Validates the name, since it may come from another region.
        guard StringShape(1...64, pattern: FunctionARN.namePattern).isSatisfied(by: name) else { throw .unknownValue }
    }

    package func write(to bytes: inout some ByteWriter) {
        bytes.write(account)
        bytes.write(name)
    }
}
