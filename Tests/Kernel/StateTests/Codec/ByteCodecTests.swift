import ByteCodec
import Testing

@Suite("Byte codec")
struct ByteCodecTests {
    private func read<Value>(_ bytes: [UInt8], _ body: (inout ByteReader) throws(DecodingFailure) -> Value)
        throws(DecodingFailure) -> Value
    {
        try ByteReader.decode(bytes.span.bytes, body)
    }

    @Test func `arrays, inline bytes and counters agree on fields of every length`() {
        for count in 0...638 {
            let field = (0..<count).map { UInt8(truncatingIfNeeded: $0 + 1) }
            var array: [UInt8] = [7]
            let shared = array
            array.write(raw: field)
            array.write(9 as UInt8)
            let inline = ShortBytes {
                $0.write(7 as UInt8)
                $0.write(raw: field)
                $0.write(9 as UInt8)
            }
            var counter = ByteCounter()
            counter.write(raw: field)
            #expect(array == [7] + field + [9])
            #expect(shared == [7])
            #expect(inline.array == array)
            #expect(counter.count == count)
        }
    }

    @Test func `a number key is big-endian`() {
        #expect(NumberKey(0x0102_0304_0506_0708).array == [1, 2, 3, 4, 5, 6, 7, 8])
    }

    @Test func `a field equals only the text with the same bytes`() throws {
        let texts = [
            "", "a", "b", "ab", "\u{E9}", "e\u{301}", "longer than a small string", "longer than a small strinG",
        ]
        for stored in texts {
            var bytes: [UInt8] = []
            bytes.write(stored)
            for text in texts {
                let isEqual = try read(bytes) { reader throws(DecodingFailure) in try reader.fieldEquals(text, max: 99)
                }
                #expect(isEqual == stored.utf8.elementsEqual(text.utf8))
            }
        }
    }

    @Test func `numbers are big-endian, and lengths have three forms`() throws {
        var bytes: [UInt8] = []
        bytes.write(0x0102 as UInt16)
        bytes.write(-2 as Int32)
        bytes.write(true)
        bytes.write(field: [7], length: .uint16)
        bytes.write("é", length: .uint32)
        bytes.write(count: 300)
        #expect(bytes == [1, 2, 0xFF, 0xFF, 0xFF, 0xFE, 1, 0, 1, 7, 0, 0, 0, 2, 0xC3, 0xA9, 0xAC, 2])
        try read(bytes) { reader throws(DecodingFailure) in
            #expect(try reader.number(UInt16.self) == 0x0102)
            #expect(try reader.number(Int32.self) == -2)
            #expect(try reader.flag())
            #expect(try reader.field(length: .uint16) == [7])
            #expect(try reader.text(length: .uint32) == "é")
            #expect(try reader.count() == 300)
        }
    }

    @Test(arguments: [0, 1, 127, 128, 16_383, 16_384, 65_535, 1 << 28, Int(UInt32.max)])
    func `a count round-trips, and is refused above its limit`(count: Int) throws {
        for form in [LengthForm.varint, .uint16, .uint32] where form != .uint16 || count <= 65_535 {
            var bytes: [UInt8] = []
            bytes.write(count: count, form)
            #expect(try read(bytes) { reader throws(DecodingFailure) in try reader.count(form, max: count) } == count)
            #expect(throws: DecodingFailure.limitExceeded) {
                try read(bytes) { reader throws(DecodingFailure) in try reader.count(form, max: count - 1) }
            }
        }
    }

    @Test(
        arguments: [
            [0xFF, 0xFF, 0xFF, 0xFF, 0x0F], [0x80, 0x00], [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF], [0x81, 0x04],
        ] as [[UInt8]])
    func `oversized and overlong lengths are refused`(bytes: [UInt8]) {
        #expect(throws: DecodingFailure.limitExceeded) {
            try read(bytes) { reader throws(DecodingFailure) in try reader.field(max: 512) }
        }
    }

    @Test func `a list count beyond the remaining bytes is refused before allocation`() {
        let bytes: [UInt8] = [0xFF, 0xFF, 0xFF, 0xFF, 0, 0, 0, 0, 0, 0, 0, 0]
        #expect(throws: DecodingFailure.truncated) {
            try read(bytes) { reader throws(DecodingFailure) in
                try reader.list(length: .uint32, elementBytesMin: 8) { reader throws(DecodingFailure) in
                    try reader.number(UInt64.self)
                }
            }
        }
    }

    @Test func `each kind of malformed input has its own error`() {
        #expect(throws: DecodingFailure.unknownValue) {
            try read([2]) { reader throws(DecodingFailure) in try reader.flag() }
        }
        #expect(throws: DecodingFailure.unknownValue) {
            try read([1, 2]) { reader throws(DecodingFailure) in try reader.expect([1, 3]) }
        }
        #expect(throws: DecodingFailure.malformedText) {
            try read([1, 0xFF]) { reader throws(DecodingFailure) in try reader.text() }
        }
        #expect(throws: DecodingFailure.trailingBytes) {
            try read([1, 1]) { reader throws(DecodingFailure) in try reader.flag() }
        }
        // The value is shorter than its length prefix says.
        #expect(throws: DecodingFailure.trailingBytes) {
            try read([2, 1, 1]) { reader throws(DecodingFailure) in
                try reader.lengthPrefixed(max: 2) { reader throws(DecodingFailure) in try reader.flag() }
            }
        }
    }
}
