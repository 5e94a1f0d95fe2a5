internal import ByteCodec
internal import LMDB
internal import Replicas
internal import Rotation
internal import State

/// The only upload of code that a region may send, which bounds the space of its unfinished uploads. Sealed, in the
/// table `regions`.
struct FunctionUpload: Equatable {
    private static let format: UInt8 = 1

    let account: AccountID
    let id: CodeID

    /// Extends the key of the ``TakeoverCheck``, so that unpairing deletes both rows.
    static func key(of region: String) -> ShortBytes {
        var key = TakeoverCheck.key(of: region)
        key.write(UInt8(1))
        return key
    }

    func encode(to writer: inout [UInt8]) {
        writer.write(Self.format)
        writer.write(account)
        writer.write(id)
    }

    fileprivate static func decode(_ bytes: RawSpan) throws(DecodingFailure) -> FunctionUpload {
        try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(format)
            return FunctionUpload(account: try reader.account(), id: try reader.codeID())
        }
    }
}

extension FunctionQueries {
    func functionUpload(from region: String, in txn: borrowing WriteTransaction) throws -> FunctionUpload? {
        guard let row = try store.open(store.tables.regions, key: FunctionUpload.key(of: region).span.bytes, in: txn)
        else {
            return nil
        }
        return try store.decode(store.tables.regions) { try FunctionUpload.decode(row.span.bytes) }
    }
}
