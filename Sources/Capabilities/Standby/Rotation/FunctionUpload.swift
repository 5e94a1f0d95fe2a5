internal import ByteCodec
internal import Replicas
internal import Rotation
internal import State

/// The only upload of code that a region may send, which bounds the space of its unfinished uploads.
struct FunctionUpload: Equatable {
    private static let format: UInt8 = 1

    let account: AccountID
    let id: CodeID
}

extension FunctionUpload: RegionRow {
    static let prefix = TakeoverCheck.prefix
    static let ownPrefixes: [[UInt8]] = []

    /// Extends the key of the ``TakeoverCheck``, so that unpairing deletes both rows.
    static func key(of region: String) -> RowKey<Self> {
        makeKey {
            $0.write(region)
            $0.write(UInt8(1))
        }
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(account: try reader.account(), id: try reader.read())
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(account)
        bytes.write(id)
    }
}
