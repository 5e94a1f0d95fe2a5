package import ByteCodec
package import State

/// A row of the table `regions`, which is sealed.
package protocol RegionRow: StateRow {}

extension RegionRow {
    package static var table: TableDescription { .regions }
}

private let rowFormat: UInt8 = 1

/// A row that stores only a format byte, since its existence is the information.
package protocol MarkerRow: RegionRow {
    init()
}

extension MarkerRow {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(rowFormat)
        self.init()
    }

    package func write(to bytes: inout [UInt8]) { bytes.write(rowFormat) }
}

/// A row that stores a format byte, then one value as commands and messages encode it.
package protocol WrapperRow: RegionRow {
    associatedtype Value: ByteCodable

    var value: Value { get }
    init(value: Value)
}

extension WrapperRow {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(rowFormat)
        self.init(value: try reader.read())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(rowFormat)
        bytes.write(value)
    }
}
