/// Bytes as lower-case hexadecimal digits, two for each byte.
package enum Hex {
    private static let digits: StaticString = "0123456789abcdef"

    package static func encode(_ bytes: [UInt8]) -> String {
        var text: [UInt8] = []
        bytes.withUnsafeBytes { append($0, to: &text) }
        return String(decoding: text, as: UTF8.self)
    }

    package static func append(_ bytes: UnsafeRawBufferPointer, to text: inout [UInt8]) {
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 2 * bytes.count) { hex in
            for index in 0..<bytes.count {
                hex[2 * index] = digits.utf8Start[Int(bytes[index] >> 4)]
                hex[2 * index + 1] = digits.utf8Start[Int(bytes[index] & 0xF)]
            }
            text.append(contentsOf: hex)
        }
    }
}
