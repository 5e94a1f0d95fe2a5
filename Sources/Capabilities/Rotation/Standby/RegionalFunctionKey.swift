internal import API
package import ByteCodec
internal import Encodings
internal import Keyring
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

    /// Decodes a ``copyRowKey``. Returns nil for the key of one of this region's own functions.
    package init?(copyRowKey row: [UInt8]) throws {
        guard row.first == .max else { return nil }
        self = try ByteReader.decode(row.span.bytes) { reader throws(DecodingFailure) in
            try reader.expect(UInt8.max)
            return Self(region: try reader.text(), key: try reader.functionKey())
        }
    }

    /// The row of this region's copy in the table `functions`. No account's key starts with 0xFF, so the Lambda API
    /// can neither see, invoke nor change a copy.
    var copyRowKey: ShortBytes {
        var row = Self.copyPrefix(of: region)
        row.write(key)
        return row
    }

    static func copyPrefix(of region: String) -> ShortBytes {
        ShortBytes {
            $0.write(UInt8.max)
            $0.write(region)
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
        let rotation = try store.rotations.decodeRotation(
            in: try store.keyring.openRecord(value, table: table.name, key: key.span.bytes))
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

extension ByteWriter {
    package mutating func write(_ key: FunctionKey) {
        write(key.account)
        write(key.name)
    }
}

extension ByteReader {
    /// Validates the name, since it may come from another region.
    package mutating func functionKey() throws(DecodingFailure) -> FunctionKey {
        let key = FunctionKey(account: try account(), name: try text())
        guard StringShape(1...64, pattern: FunctionARN.namePattern).isSatisfied(by: key.name) else {
            throw .unknownValue
        }
        return key
    }
}
